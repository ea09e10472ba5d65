package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// startWithPage starts a node with the manual's receiver, and the mapping that has the given
// words. The changes are pairs of old and new text for the page.
func startWithPage(t *testing.T, words string, changes ...string) (g *gateway, page *move, listen string) {
	t.Helper()
	g, listen = newNode(t, settings{}), fmt.Sprintf("127.0.0.1:%d", realkafka.FreePort(t))
	page = &move{t: t, page: strings.NewReplacer(append(changes, "127.0.0.1:8422", listen)...).Replace(documented(t, "docs/http-receiver.md"))}
	must(t, os.WriteFile(g.path("forebay.toml"), fmt.Appendf(nil, `
node = { dataDir = %q, http = %q }
wal = { minFree = "64MiB", retention = "2h" }
batch.interval = "200ms"
%s
%s
[sinks.out.file]
dir = %q
format = "csv"
`, g.dataDir(), g.http, page.block("toml", `bodies = "declared"`), page.block("toml", words), g.files()), 0o600))
	g.up()
	return g, page, listen
}

// awaitCSV compares the default sink's rows with want, once it has the last one.
func (g *gateway) awaitCSV(header string, want ...string) {
	g.t.Helper()
	var got string
	await.That(g.t, "the last row", func() bool {
		names, _ := filepath.Glob(filepath.Join(g.files(), "batch-*.csv"))
		got = ""
		for _, name := range names {
			got += strings.TrimPrefix(strings.ReplaceAll(read(g.t, name), "\r\n", "\n"), header+"\n")
		}
		return strings.Contains(got, want[len(want)-1])
	}, func() string { return got })
	if got != strings.Join(want, "\n")+"\n" {
		g.t.Errorf("the rows are:\n%s", got)
	}
}

// The real SDK runs the manual's program, and the manual's mapping reads the events.
func TestTheCloudEventsSDKPosts(t *testing.T) {
	testserver.Needed(t, "the CloudEvents SDK")
	g, page, _ := startWithPage(t, "ce_type")
	cmd := exec.CommandContext(t.Context(), "python3", "-c", page.block("python", "cloudevents"))
	cmd.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("cloudevents"), "no_proxy=127.0.0.1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the manual's program, which needs .ci/install-cloudevents: %v\n%s", err, out)
	}
	const order = `order.placed,Café 7,"{""item"":""tea""}"`
	g.awaitCSV("type,subject,data", order, order, "shop.closed,,")
	g.stop()
}

func TestAMappingReadsPostedTables(t *testing.T) {
	for contentType, separator := range map[string]string{"text/csv": ",", "text/tab-separated-values": "\t"} {
		g, _, listen := startWithPage(t, "csv(value", `csv(value, ",")`, fmt.Sprintf("csv(value, %q)", separator),
			"[receivers.web.http]\n", "[receivers.web.http]\nkeepHeaders = ['X-File']\n",
			"columns = [\n", "columns = [\n{ name = 'file', value = 'header(\"x-file\")' },\n")
		body := strings.ReplaceAll("id_note\r\n1_\"5 \x80,\n\nnet\"\r\n2_plain\r\n", "_", separator)
		post, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+listen+"/topics/events/", strings.NewReader(body))
		must(t, err)
		post.Header = http.Header{"Content-Type": {contentType + "; header=present; charset=windows-1252"}, "X-File": {"a"}}
		answer, err := http.DefaultClient.Do(post)
		must(t, err)
		must(t, answer.Body.Close())
		if answer.StatusCode != http.StatusOK {
			t.Fatal(answer.Status)
		}
		g.awaitCSV("file,id,note", "a,1,\"5 €,\n\nnet\"", "a,2,plain")
		g.stop()
	}
}
