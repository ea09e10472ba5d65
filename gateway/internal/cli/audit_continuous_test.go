package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

const auditOn = "[audit]\nenabled = true\nrecheck = '1s'\n"

// awaitAudit waits until a sink's continuous audit is in a state, and passes a further test if is
// is not nil.
func (d auditHarness) awaitAudit(sink, state string, is func(*api.SinkAudit) bool) (audit *api.SinkAudit) {
	d.t.Helper()
	await.That(d.t, fmt.Sprintf("the audit of %s to be %s", sink, state), func() bool {
		audit = d.auditOf(sink)
		return audit != nil && audit.State == state && (is == nil || is(audit))
	}, func() string { return fmt.Sprintf("%+v", audit) })
	return audit
}

func (d auditHarness) auditOf(sink string) *api.SinkAudit {
	status, _ := d.client.Status(d.t.Context())
	for _, lane := range status.Lanes {
		for _, s := range lane.Sinks {
			if s.Name == sink && s.Audit != nil {
				return s.Audit
			}
		}
	}
	return nil
}

func (d auditHarness) statusShows(patterns ...string) {
	d.t.Helper()
	out, _, _ := d.command("status")
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			d.t.Errorf("no %q in:\n%s", pattern, out)
		}
	}
}

func TestTheContinuousAuditFindsDamageAndItsRepair(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed("a", "1", "b", "2", "a", "3", "c", "4")
	columns := `columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "int(value)" }]`
	sinks := d.inDir(auditOn + auditedRows + upsertOf("latest", columns, `key = ["k"]`) + `
[sinks.sums]
mapping = { ` + columns + ` }
sqlite = { path = "DIR/out.db", table = "sums", mode = "accumulate", key = ["k"], update = { n = "n + excluded.n" } }
[sinks.shown.stdout]
[sinks.exempt]
audit = false
file.dir = "DIR/exempt"
`)
	tables := []string{"rows", "latest", "sums"}
	stop := d.run(sinks)
	for _, sink := range tables {
		d.awaitAudit(sink, api.AuditVerified, func(a *api.SinkAudit) bool { return a.Compared == 4 })
	}
	d.awaitAudit("shown", api.AuditUnverified, func(a *api.SinkAudit) bool { return strings.Contains(a.Reason, "cannot be read back") })
	d.statusShows("audit of rows: verified up to 2", "audit of shown: cannot be verified: a sink of kind stdout")
	if a := d.auditOf("exempt"); a != nil {
		t.Errorf("an exempt sink is audited: %+v", a)
	}
	if out, _, code := d.command("status --check"); code != exitOK {
		t.Errorf("a sink that cannot be verified is a problem:\n%s", out)
	}

	d.exec("DELETE FROM t WHERE n = 2; UPDATE latest SET n = 1 WHERE k = 'a'; UPDATE sums SET n = n + 1 WHERE k = 'a'")
	for _, sink := range tables {
		d.awaitAudit(sink, api.AuditDiffers, nil)
	}
	d.statusShows(`sink rows differs .*1 record absent \(clicks/0 offset 1\)`, "audit of latest: differs: 1 record with different values")
	foundAt := *d.auditOf("rows").FoundAt

	stop()
	defer d.start()()
	d.awaitAudit("rows", api.AuditDiffers, func(a *api.SinkAudit) bool { return a.FoundAt.Equal(foundAt) })
	for _, sink := range tables {
		repair := strings.Join(d.awaitAudit(sink, api.AuditDiffers, nil).Repair, " ")
		rewind := regexp.MustCompile("`forebay (sinks rewind .* --apply[^`]*?)(?: --addr|`)").FindStringSubmatch(repair)
		if rewind == nil {
			t.Fatalf("the repair of %s is %q", sink, repair)
		}
		d.order(rewind[1])
	}
	for _, sink := range tables {
		d.awaitAudit(sink, api.AuditVerified, nil)
	}
}

func TestTheContinuousAuditLeavesDeliberateChangesAlone(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1", "2")
	sinks := d.inDir(auditOn + auditedRows + "[sinks.files]\nfile = { dir = 'DIR/files', encoding = 'utf8' }\n")
	defer d.run(sinks)()
	reload := func(sinks string) {
		d.configure(sinks)
		d.order("config reload")
	}
	awaitRecheck := func(sink string) {
		t.Helper()
		for range 3 { // a difference would have been confirmed by then
			last := d.awaitAudit(sink, api.AuditVerified, func(a *api.SinkAudit) bool { return a.RecheckedAt != nil })
			d.awaitAudit(sink, api.AuditVerified, func(a *api.SinkAudit) bool {
				return a.RecheckedAt.After(*last.RecheckedAt) && a.VerifiedTo.After(*last.VerifiedTo)
			})
		}
	}
	d.awaitAudit("rows", api.AuditVerified, nil)
	d.awaitAudit("files", api.AuditVerified, nil)

	names, err := filepath.Glob(d.path("files/batch-*"))
	d.must(err)
	d.must(os.Remove(names[0]))
	d.awaitAudit("files", api.AuditDiffers, nil)
	reload(sinks + "audit = false\n")
	d.await("the exemption", func() bool { return d.auditOf("files") == nil })

	reload(strings.Replace(sinks, "int(value)", "int(value) * 10", 1))
	d.awaitAudit("files", api.AuditUnverified, nil)
	d.produce(0, "3")
	awaitRecheck("files")
	awaitRecheck("rows")
	d.statusShows("audit of rows: verified since .*, except for deliveries from before the sink's mapping")
}

// The second check reads only the batch that differs, in which no record sets the column.
func TestTheContinuousAuditConfirmsADifferenceInARareColumn(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.exec("CREATE TABLE added (id INTEGER, rare INTEGER, _topic TEXT, _partition INTEGER, _offset INTEGER)")
	defer d.run(d.inDir(auditOn + "[sinks.added]\nmapping.fields = 'json'\nsqlite = { path = 'DIR/out.db', table = 'added' }\n"))()
	for _, value := range []string{`{"id":1,"rare":1}`, `{"id":2}`} {
		d.produce(0, value)
		d.proves("")
	}
	d.exec("UPDATE added SET rare = 7 WHERE id = 2")
	d.awaitAudit("added", api.AuditDiffers, nil)
	d.exec("UPDATE added SET rare = NULL WHERE id = 2")
	d.awaitAudit("added", api.AuditVerified, nil)
}
