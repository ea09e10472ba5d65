package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/sinks/sinktest"
)

const lineSettingsHead = `[node]
dataDir = "/var/lib/forebay"
[receiver.kafka]
brokers = ["127.0.0.1:9092"]
topics = ["clicks"]
`

// The settings go from the text of a configuration all the way to the output.
func TestLineSettingsReachTheSinks(t *testing.T) {
	for settings, want := range map[string]string{
		`encoding = "json"`: `"key":"user-17","value":{"clicks":1},"headers":[["traceparent","00-abc-01"]]}`,
		"valueEncoding = 'json'\nkeyEncoding = 'base64'\nheaderEncoding = 'utf8'": `"key":"dXNlci0xNw==","value":{"clicks":1},"headers":[["traceparent","00-abc-01"]]}`,
		"format = 'raw'\nnewlines = 'refuse'":                                     "",
	} {
		dir := t.TempDir()
		text := fmt.Sprintf("%s[sinks.f.file]\ndir = %q\nhideState = true\n%s\n[sinks.o.stdout]\n%[3]s\n", lineSettingsHead, dir, settings)
		f, err := Parse("forebay.toml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		recs := sinktest.Records(1, 1)
		recs[0].Key, recs[0].Value = []byte("user-17"), []byte("{\"clicks\":\n1}")
		recs[0].Headers = []record.Header{{Key: []byte("traceparent"), Value: []byte("00-abc-01")}}
		var out bytes.Buffer
		for name, c := range f.Sinks {
			s, err := sinkbuild.New(name, c, &out, slog.New(slog.DiscardHandler))
			if err == nil {
				err = s.Open(t.Context(), sinktest.Identity(1, 1))
			}
			if err == nil {
				err = s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept)
			}
			if err == nil {
				err = s.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		file, _ := os.ReadFile(filepath.Join(dir, "batch-0-00000000000000000001.jsonl"))
		if got := strings.TrimSpace(out.String()); out.String() != string(file) || !strings.HasSuffix(got, want) || (want == "" && got != "") {
			t.Errorf("%s\nstdout has %q and the file %q, want %q", settings, &out, file, want)
		}
		if _, err := os.Stat(filepath.Join(dir, ".forebay.json", "cursor-0")); err != nil {
			t.Error(err)
		}
	}
}

func TestWrongLineSettingsAreNamedWithTheirLine(t *testing.T) {
	_, err := Parse("forebay.toml", []byte(lineSettingsHead+"[sinks.f.file]\ndir = '/out'\nkeyEncoding = 'text'\n[sinks.o.stdout]\nnewlines = 'refuse'\n"))
	for _, want := range []string{":8", `sinks.f.file.keyEncoding: must be "base64", "utf8" or "json", not "text"`, ":10", "sinks.o.stdout.newlines: has no effect"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
}
