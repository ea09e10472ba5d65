package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/node/status"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/base/certs"
	"forebay/internal/notice"
	"forebay/internal/test/await"
)

// findings returns the problems of the whole gateway that have this code.
func (r *running) findings(code notice.Code) []api.Finding {
	return slices.DeleteFunc(admin.FullStatus(r.t.Context(), r.services.speaker()).Problems, func(f api.Finding) bool { return f.Code != code })
}

// awaitFindings waits until there are exactly n problems with this code.
func (r *running) awaitFindings(code notice.Code, n int) (found []api.Finding) {
	r.t.Helper()
	await.That(r.t, fmt.Sprintf("%d problems with the code %s", n, code), func() bool {
		found = r.findings(code)
		return len(found) == n
	}, func() string { return fmt.Sprintf("%+v", found) })
	return found
}

func (r *running) wantProblemMetric(code notice.Code, subject string) {
	r.t.Helper()
	series := fmt.Sprintf(`forebay_problems{acknowledged="false",code=%q,severity="warning",subject=%q}`, code, subject)
	if got := r.sample(series); got != 1 {
		r.t.Errorf("%s is %v", series, got)
	}
}

// upsertOfNumbers has two keys, and parks a value that is no number.
func upsertOfNumbers(path string) string {
	return fmt.Sprintf(`[sinks.rows]
refused = "park"
mapping.columns = [{ name = "k", value = "offset %% 2" }, { name = "v", value = "string(int(string(value)))" }]
sqlite = { path = %q, table = "rows", mode = "upsert", key = ["k"], shared = true }
`, path)
}

func TestTheAdviceForAParkedUpsertRepairsItsTable(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.sinks = upsertOfNumbers(p.path("rows.db")) + p.fileSink("appends", "refused = 'park'\nmapping.value = 'string(int(value))'")
	r := p.up()
	b.produce("clicks", 0, "0", "1")
	r.awaitDelivered("rows", 2)
	b.produce("clicks", 0, "old", "3", "4", "new")
	r.awaitNext("clicks", 0, 6)
	r.awaitCaughtUp()
	help := r.awaitFindings(notice.SinkParked, 1)[0].Help
	r.wantProblemMetric(notice.SinkParked, "rows")
	if notes := api.ParkedNotes(r.Status().Lanes); len(notes) != 1 || !strings.HasPrefix(notes[0], "sink appends: 2 parked records") {
		t.Errorf("the notes are %q", notes)
	}

	order := api.RewindOrder{To: r.sink("rows").ParkedNow.Since.Format(time.RFC3339Nano), WithRefused: true}
	if !strings.Contains(help, order.Command("rows")) {
		t.Fatalf("the advice is: %s", help)
	}
	p.save("string(int(string(value)))", "string(value)")
	r.reload()
	r.rewindRows(order)
	r.resumeRewound("rows", "")
	r.awaitFindings(notice.SinkParked, 0)
	r.awaitCaughtUp()
	p.wantRowsOnce([]string{"4", "new"})
}

func TestAPausedUpsertReportsItsParkedRecordsAfterAFailover(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	sink := upsertOfNumbers(filepath.Join(t.TempDir(), "rows.db"))
	for _, p := range c.places {
		p.sinks = sink
	}
	c.start()
	c.awaitReady()
	for partition := range int32(trioPartitions) {
		c.broker.produce("clicks", partition, "bad")
	}
	c.nodes[0].awaitProblem("sinkParked", "6 parked records")
	c.nodes[0].untilLed(func() error { return c.nodes[0].PauseSink(t.Context(), "rows", true) }, "")
	c.nodes[0].stop()
	c.nodes[0] = nil
	await.That(t, "new leaders", func() bool { return !slices.Contains(c.leaders(), -1) })
	c.nodes[1].awaitProblem("sinkParked", "6 parked records")
}

func TestSkippedRecordsAreAWarningUntilABackfillDeliversThem(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, "0", "bad", "2")
	p.sinks = tracedSink(p.path("rows.db"), "string(int(string(value)))")
	p.sinks = strings.Replace(p.sinks, "[sinks.rows]\n", "[sinks.rows]\n"+backfillsAll, 1)
	r := p.up()
	r.awaitJoined("rows", 3)
	r.stop()
	r = p.up()
	r.awaitProblem("sinkSkipped", "skipped 1 record ")
	r.wantProblemMetric(notice.SinkSkipped, "rows")

	p.save("[sinks.rows]\n", "[sinks.rows]\nacknowledge = ['sinkSkipped']\n")
	r.reload()
	r.awaitFindings(notice.SinkSkipped, 0)
	p.save("string(int(string(value)))", "string(value)")
	r.reload()
	r.awaitFindings(notice.SinkSkipped, 1)

	r.repairRows(api.RewindOrder{From: "oldest", Accept: api.Risks{api.RiskExpiring}}, "")
	r.awaitFindings(notice.SinkSkipped, 0)
	p.wantRowsOnce([]string{"0", "2", "bad"})
}

func TestParkedRecordsOfAllLanesCountTowardTheirLimit(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.node = fmt.Sprintf("[cluster]\nlanes = 2\npeers = { n1 = %q }\n[parked]\nmaxBytes = '1MiB'", freeAddress(t))
	p.sinks = p.fileSink("numbers", "refused = 'park'\nmapping.value = 'string(int(value))'")
	r := p.up()
	for partition := range int32(2) {
		b.produce("clicks", partition, strings.Repeat("x", 440<<10))
	}
	r.awaitProblem("parkedNearLimit", "85% of their limit of 1MiB (sink numbers 85%)")
	r.wantProblemMetric(notice.ParkedNearLimit, "")
	if share := r.sample("forebay_parked_bytes") / r.sample("forebay_parked_limit_bytes"); share < 0.85 || share > 0.87 {
		t.Errorf("the metrics give a share of %v", share)
	}
	p.save("maxBytes = '1MiB'", "maxBytes = '2MiB'")
	r.reload()
	r.awaitFindings(notice.ParkedNearLimit, 0)
}

// This test is not parallel, because its sinks would starve the nodes of other tests.
func TestTheMostSinksLeaveEnoughAdministrativeValues(t *testing.T) {
	const sinks = 330
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = ""
	for i := range sinks {
		p.sinks += p.fileSink(fmt.Sprint("s", i), "")
	}
	r := p.up()
	p.take(r, b, 0, 1)
	spare := int(r.sample(`forebay_log_spare_values{lane="0"}`))
	if found := r.findings(notice.ValuesNearLimit); len(found) > 0 {
		t.Fatalf("with %d spare values: %+v", spare, found)
	}
	t.Log("spare values:", spare)
	_, lead := r.view()
	for i := range spare - sinks + 1 {
		if err := lead.Term.Set(t.Context(), fmt.Sprint("filler/", i), "x"); err != nil {
			t.Fatal(err)
		}
	}
	r.awaitProblem("valuesNearLimit", "Lane 0: fewer than 330")
	r.wantProblemMetric(notice.ValuesNearLimit, "")
}

func TestEveryNodeReportsTheCertificateOfANodeThatLeadsNoLane(t *testing.T) {
	t.Parallel()
	c, dir := newTrio(t, newBroker(t, 1, "clicks"), "clicks"), t.TempDir()
	issue := func(dir string, days time.Duration, nodes ...string) {
		t.Helper()
		if err := certs.Make(dir, nodes, days*24*time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	issue(dir, 31, "n1", "n2", "n3")
	for i, p := range c.places {
		p.node += fmt.Sprintf("\nlanes = 1\ntls = { ca = '%s/ca.crt', cert = '%[1]s/n%d.crt', key = '%[1]s/n%[2]d.key' }", dir, i+1)
	}
	c.start()
	c.awaitReady()
	c.nodes[0].awaitFindings(notice.CertificateExpiring, 0)

	follower := c.nodes[(c.leaders()[0]+1)%3]
	id := follower.config.Node.ID
	issue(dir, 29, id)
	for _, n := range c.nodes {
		n.awaitProblem("certificateExpiring", "Node "+id, id+".crt (cluster.tls) expires at")
	}
	follower.wantProblemMetric(notice.CertificateExpiring, id)
	validUntil := follower.sample(fmt.Sprintf(`forebay_certificate_valid_until_timestamp_seconds{file="%s/%s.crt"}`, dir, id))
	if left := time.Until(time.Unix(int64(validUntil), 0)).Round(24 * time.Hour); left != 29*24*time.Hour {
		t.Errorf("the metric leaves %s", left)
	}

	otherCA := t.TempDir()
	issue(otherCA, 100, id)
	for _, file := range []string{id + ".key", id + ".crt"} {
		if err := os.Rename(filepath.Join(otherCA, file), filepath.Join(dir, file)); err != nil {
			t.Fatal(err)
		}
	}
	fresh := &status.Certificates{Lanes: follower.lanes, InForce: follower.inForce}
	fresh.Refresh()
	reporter := *follower.Reporter
	reporter.Certificates = fresh
	if warnings := reporter.Status().Warnings; len(warnings) != 1 {
		t.Errorf("after the node has rejected a certificate of another CA, its warnings are %+v", warnings)
	}
	issue(dir, 100, id)
	c.nodes[0].awaitFindings(notice.CertificateExpiring, 0)
}
