package config_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
)

// least is a valid configuration. Lines that are added land in [receiver.kafka].
const least = `sinks.files.file.dir = "out"
node.dataDir = "data"
[receiver.kafka]
brokers = ["localhost:9092"]
topics = ["clicks"]
`

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func mustLoad(t *testing.T, path string) *config.File {
	t.Helper()
	f, err := config.Load(path, builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func wantWords(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %.600v, want %q", err, words)
	}
}

func withPassword(password string) string {
	return least + fmt.Sprintf("sasl = { mechanism = \"PLAIN\", user = \"u\", password = %q }\n", password)
}

func TestFilesThatAreOnlyRead(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"both", "etc/both", "here", "etc/beside"} {
		write(t, path, path)
	}
	f := mustLoad(t, write(t, "etc/forebay.toml", `node.tls = { cert = "beside", key = "nowhere" }
cluster = { peers = { n1 = "127.0.0.1:8421" }, tls = { cert = "here", key = "both", ca = "beside" } }
`+withPassword("${file:both} ${file:here} ${file:beside}")+`tls = { ca = "both", cert = "here", key = "beside" }`))
	k := f.Receiver.Kafka
	want := []string{"etc/beside", "nowhere", "etc/beside", "both", "here", "etc/beside", "etc/both here etc/beside", "data", "out"}
	got := []string{
		f.Node.TLS.Cert, f.Node.TLS.Key, f.Cluster.TLS.CA, k.TLS.CA, k.TLS.Cert, k.TLS.Key,
		string(k.SASL.Password), f.Node.DataDir, f.Sinks["files"].Place().Path,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	wantWords(t, f.CheckTLS("node.tls", func() error { return os.ErrNotExist }), "searched the working directory and etc")
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestByteOrderMarks(t *testing.T) {
	for name, encode := range map[string]func(string) string{
		"UTF-8":    func(s string) string { return "\ufeff" + s },
		"UTF-16LE": func(s string) string { return inUTF16(binary.LittleEndian, s) },
		"UTF-16BE": func(s string) string { return inUTF16(binary.BigEndian, s) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "secret", encode("pä𝄞\r\n"))
			f := mustLoad(t, write(t, "f.toml", encode(withPassword("ü${file:secret}"))))
			if got := string(f.Receiver.Kafka.SASL.Password); got != "üpä𝄞" {
				t.Errorf("the password reads %q", got)
			}
		})
	}
}

func TestReferencesGiveNumbersAndLists(t *testing.T) {
	const text = `node = { dataDir = "data", insecure = "${env:FLAG}" }
sinks.files = { topics = ["first", "${env:LIST}", "last"], file.dir = "out" }
receiver.maxRate = "${env:NUMBER}"
receiver.kafka = { brokers = "${env:BROKERS}", topics = "${env:LIST}" }`
	good := func(t *testing.T) {
		t.Helper()
		t.Setenv("FLAG", "true")
		t.Setenv("NUMBER", " 10_000\n")
		t.Setenv("BROKERS", "[::1]:9092,b:9092")
		t.Setenv("LIST", "a")
	}
	good(t)
	for _, list := range []string{"a,b", " a , b ,", "a\r\nb\r\n", `["a", "b"]`, `['a','b']`} {
		t.Setenv("LIST", list)
		f, err := config.Parse("f.toml", []byte(text), builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		k := f.Receiver.Kafka
		got := fmt.Sprint(f.Node.Insecure, f.Receiver.MaxRate, k.Brokers, k.Topics, f.Sinks["files"].Topics)
		if want := "true 10000 [[::1]:9092 b:9092] [a b] [first a b last]"; got != want {
			t.Errorf("with %q: got %s, want %s", list, got, want)
		}
		shown, err := f.Render()
		if err != nil || !strings.Contains(shown, "brokers = ['${env:BROKERS}']") {
			t.Fatalf("%v, shown as:\n%s", err, shown)
		}
		if again, err := config.Parse("shown.toml", []byte(shown), builtInKinds()); err != nil || !cmp.Equal(again.Receiver, f.Receiver) {
			t.Errorf("what is shown reads as something else (%v)", err)
		}
	}
	for _, c := range []struct{ name, value, words string }{
		{"NUMBER", "1.5", "f.toml:3: receiver.maxRate: expected a whole number, but ${env:NUMBER} expands to something else"},
		{"NUMBER", "-1", "must be at least 0"},
		{"FLAG", "maybe", "expected true or false, but ${env:FLAG} expands"},
		{"LIST", " ", "sinks.files.topics[1]: ${env:LIST} is empty"},
		{"LIST", `["a", 1]`, "does not expand to a list of strings"},
		{"LIST", strings.Repeat("a,", 30_000), "exceed the limit of 20000 values"},
	} {
		good(t)
		t.Setenv(c.name, c.value)
		_, err := config.Parse("f.toml", []byte(text), builtInKinds())
		wantWords(t, err, c.words)
	}
}

func TestWhatHasNoEndIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(syscall.Mkfifo("pipe", 0o600), os.Truncate(write(t, "large", ""), 50e6)); err != nil {
		t.Fatal(err)
	}
	for path, words := range map[string][2]string{
		"/dev/zero": {"/dev/zero is a device", "is not a regular file"},
		"pipe":      {"pipe is a pipe with no writer", "is not a regular file"},
		"large":     {"large exceeds the size limit of 1MiB", "exceeds the size limit of 16MiB"},
	} {
		_, err := config.Load(path, builtInKinds())
		wantWords(t, err, words[0])
		_, err = config.Parse("f.toml", []byte(withPassword("${file:"+path+"}")), builtInKinds())
		wantWords(t, err, words[0])
		f := mustLoad(t, write(t, "f.toml", least+fmt.Sprintf("tls.ca = %q", path)))
		wantWords(t, f.CheckTLS("receiver.kafka.tls", func() error { return nil }), words[1])
	}
}

func TestAPipeWithAWriterIsRead(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	go func() {
		defer w.Close()
		_, _ = w.WriteString(least) // a short write makes the configuration invalid
	}()
	if f := mustLoad(t, fmt.Sprintf("/dev/fd/%d", r.Fd())); f.Node.DataDir != "data" {
		t.Errorf("dataDir reads %q", f.Node.DataDir)
	}
}

func TestShapesBeyondTheBounds(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "part", strings.Repeat("x", 1<<20))
	lines := func(n int, format string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i)
		}
		return b.String()
	}
	for _, c := range []struct{ text, words string }{
		{"columns = [" + strings.Repeat(`{name="a",value="1"},`, 1_000_000) + "]", "exceeds the size limit of 1MiB"},
		{"columns = [" + strings.Repeat(`{},`, 300_000) + "]", "f.toml:6: the file has too many keys and values: the limit is 20000"},
		{lines(80_000, "k%d=1\n"), "divide the receivers and sinks among several gateways"},
		{"a = " + strings.Repeat("[", 1_000_000), "nested more than"},
		{"a = " + strings.Repeat("[", 99) + strings.Repeat("]", 99), "nested too deeply: the limit is 16 levels"},
		{"a = " + strings.Repeat("{a=", 99) + "1" + strings.Repeat("}", 99), "nested too deeply"},
		{"[" + strings.Repeat("a.", 400_000) + "a]", "nested too deeply"},
		{strings.Repeat("a", 900_000) + " = 1", "a key is too long: the limit"},
		{`group = "` + strings.Repeat("${file:part}", 50_000) + `"`, "together exceed the size limit of 4MiB"},
		{lines(5000, "k%d=1\n"), "too many problems; only the first 200 are shown"},
	} {
		_, err := config.Parse("f.toml", []byte(least+c.text), builtInKinds())
		wantWords(t, err, c.words)
	}
}

// A damaged file never causes a panic, and each error is about the content.
func TestMangledFiles(t *testing.T) {
	pieces := []string{"\xff\xfe", "\ufeff", "\x00", "\n", "\r", "[", "]", "{", "}", ".", "=", ":", `"`, `\`, "${env:PATH}", "“", "type", "group.id"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		text := withPassword("p")
		for range 1 + random.IntN(3) {
			at := random.IntN(len(text))
			text = text[:at] + pieces[random.IntN(len(pieces))] + text[min(len(text), at+random.IntN(4)):]
		}
		if _, err := config.Parse("f.toml", []byte(text), builtInKinds()); err != nil && !errors.Is(err, config.ErrInvalid) {
			t.Fatalf("%q: %v", text, err)
		}
	}
}
