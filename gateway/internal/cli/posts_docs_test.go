package cli

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/test/subprocess"
)

// documentedReceiver is the address of the HTTP receiver in the manual.
const documentedReceiver = "127.0.0.1:8422"

// curlExamples returns the commands of a page that post to the demo.
func curlExamples(page markdownPage) (commands []string) {
	for _, block := range page.blocks {
		for line := range strings.Lines(strings.ReplaceAll(block.text, "\\\n", "")) {
			if strings.Contains(line, "curl ") && strings.Contains(line, documentedReceiver) {
				commands = append(commands, strings.TrimPrefix(strings.TrimSpace(line), "$ "))
			}
		}
	}
	return commands
}

// TestPostsOfTheCurlExamples runs the examples of all pages against `forebay demo`.
// Only the port differs from what a reader types.
func TestPostsOfTheCurlExamples(t *testing.T) {
	needsE2E(t, "it needs curl and gzip")
	t.Parallel()
	g, listen := &postGateway{t: t, dir: filepath.Join(t.TempDir(), "demo")}, freeAddresses(t, 1)[0]
	out, err := os.Create(filepath.Join(t.TempDir(), "said"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	said := func() string { text, _ := os.ReadFile(out.Name()); return string(text) }
	cmd := exec.CommandContext(t.Context(), "forebay", "demo", "--for", "0", "--rate", "10", "--dir", g.dir, "--listen", listen)
	cmd.Stdout, cmd.Stderr = out, out
	process := subprocess.ForTest(t, cmd)
	const invitation = "send your own record: "
	g.await("the demo is ready", func() bool { return strings.Contains(said(), invitation) })
	_, own, _ := strings.Cut(said(), invitation)
	own, _, _ = strings.Cut(own, "\n")
	commands := []string{own}
	// The files cannot take this record. It must not hold up the others.
	if a := postTo(t.Context(), http.DefaultClient, "http://"+listen, strings.NewReader("no text: \xff")); a.Code != http.StatusOK {
		t.Fatalf("%+v", a)
	}
	for _, page := range markdownPages(t) {
		commands = append(commands, curlExamples(page)...)
	}
	want := 0
	for _, command := range commands {
		for repeat := range 2 {
			shell := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(command, documentedReceiver, listen))
			shell.Env = append(os.Environ(), "no_proxy=*")
			text, err := shell.Output()
			var a struct {
				postAnswer
				Offsets []struct{} // in an answer of the REST Proxy
			}
			if err != nil || json.Unmarshal(text, &a) != nil || a.Records+len(a.Offsets) == 0 || (repeat == 1 && a.Repeated != strings.Contains(command, "Idempotency-Key")) {
				t.Fatalf("%s\n%v: %s", command, err, text)
			}
			if !a.Repeated {
				want += a.Records + len(a.Offsets)
			}
		}
	}
	var values []string
	g.await("the posted records are in the files", func() bool {
		values = nil
		for _, r := range g.delivered(0) {
			if r.Topic == "events" {
				values = append(values, r.Value)
			}
		}
		return len(values) >= want
	})
	_ = process.Signal(syscall.SIGINT)
	if err := process.Wait(); err != nil || !strings.Contains(said(), "verified: ") || !strings.Contains(said(), `: "hello"`) {
		t.Errorf("%v; the demo said:\n%s", err, said())
	}
	for _, value := range []string{"second", `{"item": "cup"}`, "one record\nof two lines", "smaller"} {
		if len(values) != want || !slices.Contains(values, value) {
			t.Fatalf("the files have %q, want %d records and %q", values, want, value)
		}
	}
}
