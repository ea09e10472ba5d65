package partition

import (
	"math"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/sinks"
)

func pathOf(t testing.TB, path, zoneName string, milli int64, value any) (string, error) {
	t.Helper()
	zone, err := Zone(zoneName)
	if err != nil {
		t.Fatal(err)
	}
	template, err := Parse(path, []string{"c"}, zone)
	if err != nil {
		t.Fatal(err)
	}
	rec := &record.Record{Topic: "clicks", Partition: 7, Timestamp: milli}
	got, err := template.Append(nil, &sinks.Row{Record: rec, Columns: []any{value}})
	return string(got), err
}

func TestTimes(t *testing.T) {
	const all = "{year}/{month}/{dayOfMonth}/dt={day}/at={hour}-{minute}"
	for _, c := range []struct{ zone, at, want string }{
		{"", "2026-03-01T23:30:00Z", "2026/03/01/dt=2026-03-01/at=23-30"},
		{"+05:30", "2026-03-01T23:30:00Z", "2026/03/02/dt=2026-03-02/at=05-00"},
		{"-00:30", "2026-01-01T00:10:00Z", "2025/12/31/dt=2025-12-31/at=23-40"},
		{"Europe/Berlin", "2026-03-29T00:59:00Z", "2026/03/29/dt=2026-03-29/at=01-59"},
		{"Europe/Berlin", "2026-03-29T01:00:00Z", "2026/03/29/dt=2026-03-29/at=03-00"},
		{"America/New_York", "2090-07-01T03:59:00Z", "2090/06/30/dt=2090-06-30/at=23-59"},
		{"UTC", "1969-12-31T23:59:59.999Z", "1969/12/31/dt=1969-12-31/at=23-59"},
	} {
		at, _ := time.Parse(time.RFC3339, c.at)
		if got, err := pathOf(t, all, c.zone, at.UnixMilli(), nil); err != nil || got != c.want {
			t.Errorf("%s in %q: got %q, %v, want %q", c.at, c.zone, got, err, c.want)
		}
	}
	for _, milli := range []int64{math.MinInt64, firstMilli - 1, endMilli - 1, math.MaxInt64} {
		if got, _ := pathOf(t, "dt={day}", "+01:00", milli, nil); got != "dt="+Default {
			t.Errorf("timestamp %d gives %q", milli, got)
		}
	}
}

// The environment offers other rules under the same name. time.LoadLocation would take them.
func TestZonesComeFromTheProgram(t *testing.T) {
	dir := t.TempDir()
	utc := "TZif" + strings.Repeat("\x00", 35) + "\x01\x00\x00\x00\x04" + "\x00\x00\x00\x00\x00\x00UTC\x00"
	if err := os.WriteFile(filepath.Join(dir, "Japan"), []byte(utc), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ZONEINFO", dir)
	if got, _ := pathOf(t, "{hour}", "Japan", 0, nil); got != "09" {
		t.Errorf("midnight in UTC is hour %s in Japan", got)
	}
	for _, name := range []string{"Local", "Europe", "../Japan", "+5", "+19:00", "Mars/Olympus"} {
		if _, err := Zone(name); err == nil {
			t.Errorf("%q is taken for a zone", name)
		}
	}
}

func TestValuesAreEscaped(t *testing.T) {
	for _, c := range []struct {
		path  string
		value any
		want  string
	}{
		{"topic={topic}/p={partition}/", nil, "topic=clicks/p=7"},
		{"c={column.c}", "a/b=c%d e*", "c=a%2Fb%3Dc%25d%20e%2A"},
		{"c={column.c}", "größe\xff\n", "c=größe%FF%0A"},
		{"c={column.c}", nil, "c=" + Default},
		{"c={column.c}", "", "c=" + Default},
		{"c={column.c}", int64(-3), "c=-3"},
		{"c={column.c}", 1e21, "c=1e%2B21"},
		{"c={column.c}", true, "c=true"},
		{"c={column.c}", []byte{0}, "c=%00"},
		{"{column.c}", "..", "%2E."},
		{"{column.c}", "_schemas", "%5Fschemas"},
		{"{column.c}", "cursor-0", "%63ursor-0"},
		{"{column.c}", "batch-0-00000000000000000001.csv", "%62atch-0-00000000000000000001.csv"},
		{"{column.c}", "batch-jobs", "batch-jobs"},
	} {
		if got, err := pathOf(t, c.path, "", 0, c.value); err != nil || got != c.want {
			t.Errorf("%s of %q: got %q, %v, want %q", c.path, c.value, got, err, c.want)
		}
	}
	for _, path := range []string{"c={column.c}{column.c}", "{column.c}/{column.c}/{column.c}/{column.c}"} {
		if got, err := pathOf(t, path, "", 0, strings.Repeat("x", 200)); err == nil {
			t.Errorf("%s gives %d bytes and no error", path, len(got))
		}
	}
}

func TestBadPaths(t *testing.T) {
	for path, says := range map[string]string{
		"/dt={day}":              "empty folder name",
		"a//b":                   "empty folder name",
		"../{day}":               "query engines would skip",
		"_x={day}":               "query engines would skip",
		"dt={date}":              "unknown placeholder {date}: expected {topic}",
		"dt={day":                `contains the invalid text "dt={day"`,
		"a b":                    "contains the invalid text",
		"c={column.d}":           "not a column of the mapping",
		strings.Repeat("x", 256): "exceeds the limit of 255",
	} {
		if _, err := Parse(path, []string{"c"}, time.UTC); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: got %v, want %q", path, err, says)
		}
	}
}

// FuzzFolder checks that any value gives one visible folder, from which the value can be read
// back.
func FuzzFolder(f *testing.F) {
	for _, seed := range []string{"a", "..", "_", "a/b", "%41", "\xff", "cursor-1", "é"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		got, err := pathOf(t, "{column.c}", "", 0, value)
		if err != nil || value == "" {
			return
		}
		back, err := url.PathUnescape(got)
		if err != nil || back != value || reserved([]byte(got)) || strings.ContainsAny(got, "/\\=\x00") || !utf8.ValidString(got) {
			t.Errorf("%q gives %q", value, got)
		}
	})
}

func TestAKeyIsEscapedAndCountsAsRecordData(t *testing.T) {
	template, err := Parse("{key}", nil, time.UTC)
	if err != nil || !template.QuotesRecords() {
		t.Fatalf("got %v, or a path that quotes no record", err)
	}
	for key, want := range map[string]string{"a": "a", "../b": "%2E.%2Fb", "": "%5F" + Default[1:]} {
		got, err := template.Append(nil, &sinks.Row{Record: &record.Record{Key: []byte(key)}})
		if err != nil || string(got) != want {
			t.Errorf("%q gives %q, %v; want %q", key, got, err, want)
		}
	}
}
