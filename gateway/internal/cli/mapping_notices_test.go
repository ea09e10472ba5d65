package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTheWarningAboutDebeziumEventsLastsUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	const event, warning = `{"price":"B88=","__op":"c"}`, "flattened Debezium events"
	g := newPostGateway(t, 1, postFiles+`[sinks.rows]
mapping = { fields = "json" }
sqlite = { path = "DIR/rows.db", table = "t" }
[sinks.sheet]
mapping = { fields = "json", columns = [{ name = "price" }] }
file = { dir = "DIR/sheet", format = "csv", formulas = "keep" }
`)
	n := g.nodes[0]
	var out bytes.Buffer
	(&program{in: strings.NewReader(event), out: &out, err: &out}).run(t.Context(), []string{"mapping", "test", "-c", n.config(), "--sink", "rows"})
	g.says(out.String(), warning)

	n.start()
	n.awaitReady()
	n.post("one", event)
	warnings := []string{"Sink rows: topic", "Sink sheet: topic", warning}
	n.awaitWarnings(true, warnings...)
	// Without undelivered records, only the log can bring the warning back.
	g.command("drain", "--addr", n.admin)
	n.kill()
	n.start()
	n.awaitWarnings(true, warnings...)

	n.edit(`{ fields = "json" }`, `{ fields = "json", acceptUndecoded = true }`)
	n.edit(`columns =`, `acceptUndecoded = true, columns =`)
	g.command("config", "reload", "--addr", n.admin)
	n.awaitWarnings(false, warnings...)
}

func TestTheWarningOfAnHTTPSinkAboutUndecodedEventsSurvivesARestart(t *testing.T) {
	t.Parallel()
	const warning = "change events arrive without schemas"
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(server.Close)
	g := newPostGateway(t, 1, postFiles+`[sinks.crm]
mapping = { unwrap = "debezium" }
http = { url = "`+server.URL+`", format = "jsonl" }
`)
	n := g.nodes[0]
	n.start()
	n.awaitReady()
	n.post("one", `{"op":"c","after":{"day":20513},"source":{}}`)
	n.awaitWarnings(true, warning)
	g.command("drain", "--addr", n.admin)
	n.kill()
	n.start()
	n.awaitWarnings(true, warning, `fields such as \"day\"`)

	n.edit(`format = "jsonl" }`, `format = "jsonl", acceptUndecoded = true }`)
	g.command("config", "reload", "--addr", n.admin)
	n.awaitWarnings(false, warning)
}
