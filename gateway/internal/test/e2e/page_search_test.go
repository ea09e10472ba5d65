package e2e_test

import (
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/record"
	"forebay/internal/test/await"
	rt "forebay/sinks/registry/registrytest"
)

const (
	searchCard = `[aria-label="Find records"]`
	matchTable = `table[aria-label="Matching records"]`
)

// newSearchTrial is one node with 60 sinks, of which "orders", "large" and "archive" receive the
// first topic. That topic has the Avro orders 4700 to 4724, and then order 4725, which is truncated.
func newSearchTrial(t *testing.T) *manyTrial {
	t.Helper()
	const (
		keySchema   = `{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}]}`
		orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"total","type":"int"},{"name":"note","type":"string"}]}`
	)
	b, out, registry := newBroker(t, sharedKafka(t)), t.TempDir(), new(rt.Registry)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	m := &manyTrial{topics: []string{b.topic("orders", 1), b.topic("clicks", 1)}}
	keyID, orderID := registry.Add("key", rt.Schema{Text: keySchema}), registry.Add("order", rt.Schema{Text: orderSchema})
	var orders []record.Record
	for id := 4700; id <= 4725; id++ {
		orders = append(orders, record.Record{
			Key:   rt.Avro(t, keyID, map[string]any{"id": id}, keySchema),
			Value: rt.Avro(t, orderID, map[string]any{"id": id, "total": id - 4700, "note": markup}, orderSchema),
		})
	}
	orders[25].Value = orders[25].Value[:9]
	b.putRecords(m.topics[0], orders)

	s := b.settings(m.topics...)
	s.node = fmt.Sprintf("token = %q\nreadToken = %q", pageToken, pageReadToken)
	ofOrders := "topics = " + list(m.topics[:1])
	s.sinks = fmt.Sprintf(`[registries.main]
urls = [%q]
[sinks.orders]
%s
refused = "park"
mapping.fields = "registry"
sqlite = { path = %q, table = "orders" }
`, server.URL, ofOrders, filepath.Join(out, "orders.db"))
	s.sinks += fileSink("large", filepath.Join(out, "large"), ofOrders+"\nmapping.when = 'offset > 20'")
	s.sinks += fileSink("archive", filepath.Join(out, "archive"), ofOrders)
	for i := range 57 {
		name := fmt.Sprintf("s%02d", i)
		s.sinks += fileSink(name, filepath.Join(out, name), "topics = "+list(m.topics[1:]))
	}
	m.g = newNode(t, s)
	m.g.client = apiclient.New(m.g.http, pageToken)
	m.g.up()
	await.That(t, "the sinks to receive the last order", func() bool {
		trace, err := m.g.client.Trace(t.Context(), record.RecordID{Topic: m.topics[0], Offset: 24}, false)
		if err != nil || len(trace.Passages) == 0 {
			return false
		}
		parked, _ := m.g.client.DecodedParkedRecord(t.Context(), 0, 1)
		return parked.Offset == 25 && !slices.ContainsFunc(trace.Passages[0].Sinks, func(s api.SinkFate) bool { return s.Fate == api.FateWaiting })
	})
	m.pageTrial = &pageTrial{browser: newBrowser(t)}
	return m
}

func (m *manyTrial) find(key, expression string) {
	m.t.Helper()
	m.focus("key")
	m.eval("Object.entries({key: %q, where: %q}).forEach(([name, text]) => { document.activeElement.form[name].value = text; })", key, expression)
	m.press("Enter")
}

func (m *manyTrial) useToken(token string) {
	m.t.Helper()
	m.activate("Token")
	m.fill("token", token)
	m.press("Enter")
}

func TestThePageFindsAndDecodesRecords(t *testing.T) {
	m := newSearchTrial(t)
	m.open("http://" + m.g.http + "/#/topics")
	m.fill("token", pageReadToken)
	m.press("Enter")
	m.fill("key", "4711")
	m.press("Enter")
	m.shows(searchCard, "Only operators can view records")

	m.useToken(pageToken)
	m.shows(searchCard, `Searched 26 records and found 1\.\s+Record`)
	m.shows(matchTable+" tbody", `/0@11[^]*archive\s+written\s+large\s+filtered.*\s+orders\s+written\s+\{\n  "id": 4711\n\}[^]*"total": 11,\n  "note": "`+markup)
	m.inspect("search-key")
	m.eval("document.querySelector('.value-of summary').click()")
	m.shows(matchTable+" .raw[open]", `Raw bytes \(Avro, schema 2\)\s+hex: 00 00 00 00 02`)

	m.find("4725", "")
	m.shows(matchTable+" tbody", `/0@25[^]*orders\s+parked[^]*hex: 00[^]*not decoded.*schema ID 2`)
	m.inspect("search-parked")

	m.pagesThroughMatches()
	m.stopsASearch()

	m.find("", "row.total >")
	m.shows(searchCard, "invalid expression: unexpected token")
	m.eval("document.querySelector('[name=until]').value = '2020-01-01T00:00'")
	m.find("4711", "")
	m.shows(searchCard, "Searched 0 records and found 0[^]*the log goes back only to")
	m.eval("document.querySelector('[name=until]').value = ''")
	m.find("4711", "")

	m.activate(m.topics[0] + "/0@11")
	m.shows(`[aria-label="Look up a record"]`, `"total": 11[^]*The other sinks do not receive this topic`)
	m.shows(`table[aria-label="Newest records"]`, `not decoded[^]*"total": 24`)
	m.find("4711", "")
	m.hasRows(matchTable, 1)
	m.inspect("search-topic")
	m.useToken(pageReadToken)
	m.until(`!document.getElementById('view').innerText.includes('"total"')`)

	m.useToken(pageToken)
	m.visit("Parked")
	m.confirm("Show parked record 0-1", "Show")
	m.shows("dialog[open]", `"id": 4725[^]*not decoded`)
	m.quiet("status of 400", "status of 401", "status of 403")
}

func (m *manyTrial) pagesThroughMatches() {
	m.find("", "row.total >= 10")
	m.shows(searchCard, `found 10.* have not all been searched[^]*1 record could not be checked, such as .*/0@25`)
	m.hasRows(matchTable, 10)
	m.inspect("search-limit")
	m.activate("Continue the search")
	m.shows(searchCard, `Searched 26 records and found 15\.\s+warning`)
	m.shows(matchTable+" tbody", `^\S+/0@24[^]*/0@15[^]*/0@14[^]*/0@10`)
	m.hasRows(matchTable, 15)
}

// stopsASearch delays the requests in the browser, because the search of such a small log is too quick.
func (m *manyTrial) stopsASearch() {
	m.eval(`{
		const send = window.fetch;
		const gate = new Promise((open) => { window.openGate = open; });
		window.fetch = async (url, options) => { if (url.includes('search?')) await gate; return send(url, options); };
	}`)
	m.find("4712", "")
	m.shows(searchCard, "Searching… +0%")
	m.inspect("search-running")
	m.activate("Stop the search")
	m.shows(searchCard, `Searched 0 records and found 0\. Older records have not been searched`)
	m.eval("openGate()")
	m.activate("Continue the search")
	m.shows(matchTable+" tbody", "/0@12")
}
