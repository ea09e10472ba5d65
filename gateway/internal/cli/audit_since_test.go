package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
)

// awaitSince waits for "verified since", with deliveries that are verified after that time.
func (d auditHarness) awaitSince(sink, cause string) *api.SinkAudit {
	d.t.Helper()
	return d.awaitAudit(sink, api.AuditVerified, func(a *api.SinkAudit) bool {
		return a.VerifiedSince != nil && a.VerifiedTo.After(*a.VerifiedSince) && strings.Contains(strings.Join(a.Except, ";"), cause)
	})
}

// awaitWhole waits for a plain "verified" that has seen the present configuration.
func (d auditHarness) awaitWhole(sinks ...string) {
	d.t.Helper()
	now := time.Now()
	for _, sink := range sinks {
		d.awaitAudit(sink, api.AuditVerified, func(a *api.SinkAudit) bool {
			return a.VerifiedTo.After(now) && a.VerifiedSince == nil && a.VerifyOlder == "" && len(a.Except) == 0 && a.Skipped == 0
		})
	}
}

// staysSince fails unless a sink remains "verified since" for as long as a difference takes to be confirmed.
func (d auditHarness) staysSince(sinks ...string) {
	d.t.Helper()
	until := time.Now().Add(4 * time.Second)
	d.await("several checks", func() bool {
		isOver := true
		for _, sink := range sinks {
			a := d.auditOf(sink)
			if a.State != api.AuditVerified || a.VerifiedSince == nil {
				d.t.Fatalf("the audit of %s is %+v", sink, a)
			}
			isOver = isOver && a.VerifiedTo.After(until)
		}
		return isOver
	})
}

// paste runs the first command that a text names after a marker.
func (d auditHarness) paste(text, marker string, wantCode int, wantText string) (out string) {
	d.t.Helper()
	_, text, _ = strings.Cut(text, marker)
	_, text, _ = strings.Cut(text, "`forebay ")
	line, _, found := strings.Cut(text, "`")
	if !found {
		d.t.Fatalf("no command follows %q", marker)
	}
	out, errs, code := d.command(line)
	if code != wantCode || !strings.Contains(out, wantText) {
		d.t.Fatalf("%s exits with %d, want %d and %q:\n%s%s", line, code, wantCode, wantText, out, errs)
	}
	return out
}

// verifyOlder pastes the command that the status recommends for a sink.
func (d auditHarness) verifyOlder(sink string, wantCode int, wantText string) (out string) {
	d.t.Helper()
	status, _, _ := d.command("status")
	return d.paste(status, "audit of "+sink+": verified since 2", wantCode, wantText)
}

func (d auditHarness) reloadWith(sinks string) {
	d.t.Helper()
	d.configure(sinks)
	d.order("config reload")
}

func (d auditHarness) metricsShow(lines ...string) {
	d.t.Helper()
	request, err := http.NewRequestWithContext(d.t.Context(), http.MethodGet, "http://"+d.address+"/metrics", nil)
	d.must(err)
	response, err := http.DefaultClient.Do(request)
	d.must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	d.must(err)
	for _, line := range lines {
		if !strings.Contains(string(text), line+"\n") {
			d.t.Errorf("no %q in:\n%s", line, text)
		}
	}
}

func TestAChangedMappingIsVerifiedSinceTheChange(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
	sinks := d.inDir(auditOn + auditedRows + upsertOf("keys", keyAndNumber, `key = ["k"]`))
	stop := d.run(sinks)
	d.awaitWhole("rows", "keys")

	d.reloadWith(strings.ReplaceAll(sinks, "int(value)", "int(value) * 100"))
	d.numbered(0, 13)
	d.awaitSince("rows", "mapping")
	d.awaitSince("keys", "mapping")
	d.exec("DELETE FROM t WHERE n <= 10; DELETE FROM keys WHERE n <= 10")
	d.staysSince("rows", "keys")
	if out, _, code := d.command("status --check"); code != exitOK {
		t.Errorf("verified since is a problem:\n%s", out)
	}

	since := *d.auditOf("rows").VerifiedSince
	d.metricsShow(`forebay_audit_state{sink="rows",state="verified"} 1`,
		fmt.Sprint(`forebay_audit_verified_since_timestamp_seconds{sink="rows"} `, float64(since.UnixMilli())/1e3))
	stop()
	defer d.start()()
	if a := d.awaitAudit("rows", api.AuditVerified, nil); a.VerifiedSince == nil || !a.VerifiedSince.Equal(since) {
		t.Errorf("the sink was verified since %v, and after a restart it is %+v", since, a)
	}
	for _, sink := range []string{"rows", "keys"} {
		d.awaitSince(sink, "mapping")
		d.paste(d.verifyOlder(sink, exitFailure, "10 records absent"), "repair: ", exitOK, "")
	}
	d.awaitWhole("rows", "keys")
}

func TestABackfilledSinkIsVerifiedSinceItJoined(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
	stop := d.run(d.inDir(auditOn + auditedRows))
	d.awaitWhole("rows")
	d.order("sinks backfill rows --from oldest --apply")
	d.awaitSince("rows", "backfilled")
	stop()
	defer d.start()()
	d.numbered(0, 13)
	d.awaitSince("rows", "backfilled")
	d.verifyOlder("rows", exitOK, "rows: equal, 13 records")
	d.says(exitOK, "", `excluded for sink rows\. To compare all records that Kafka still has, use --from-kafka\.\n$`)

	d.exec("DELETE FROM t WHERE n <= 10")
	d.staysSince("rows")
	d.verifyOlder("rows", exitFailure, "10 records absent")
}

func TestAChangeThatAffectsNoRowKeepsTheChecks(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	for id := range 4 {
		d.produce(int32(id%2), fmt.Sprintf(`{"id":%d,"n":1}`, id))
	}
	const fields = `fields = "json", when = "offset > 0"`
	sinks := d.inDir(auditOn+upsertOf("keys", fields, `key = ["id"], addColumns = true`)+`
[sinks.rows]
mapping = { `+fields+` }
sqlite = { path = "DIR/out.db", table = "t", addColumns = true }
[sinks.files]
mapping = { `+fields+` }
file.dir = "DIR/files"
[sinks.sums]
mapping.columns = [{ name = "k", value = "1" }, { name = "n", value = "int(1)" }]
sqlite = { path = "DIR/out.db", table = "sums", mode = "accumulate", key = ["k"], update = { n = "n + excluded.n" } }
`) + fmt.Sprintf("[cluster]\nlanes = 2\npeers = { n1 = %q }\n", freeAddress(t))
	all := []string{"keys", "rows", "files", "sums"}
	stop := d.run(sinks)
	d.awaitWhole(all...)
	sinks = strings.NewReplacer(fields, fields+`, exclude = ["never"]`, "int(1)", "int(2) - 1").Replace(sinks)
	d.reloadWith(sinks)
	d.awaitWhole(all...)
	d.produce(0, `{"id":9,"n":1}`)
	d.proves("--sink rows")
	stop()

	d.exec("DELETE FROM t WHERE id = 2; DELETE FROM keys WHERE id = 2; UPDATE sums SET n = n - 1")
	d.moveBatches(d.path("files"), t.TempDir())
	defer d.start()()
	for _, sink := range all {
		d.awaitAudit(sink, api.AuditDiffers, nil)
	}
}

func TestALaterHarmlessChangeKeepsTheTimeOfAnEarlierOne(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1)
	sinks := d.inDir(auditOn + auditedRows)
	defer d.run(sinks)()
	d.awaitWhole("rows")
	d.reloadWith(strings.Replace(sinks, "int(value)", "int(value) * 100", 1))
	since := *d.awaitSince("rows", "mapping").VerifiedSince
	d.numbered(0, 2)
	d.proves("--since 0-2", "rows: equal, 1 ")

	d.reloadWith(strings.Replace(sinks, "int(value)", "100 * int(value)", 1))
	now := time.Now()
	d.awaitAudit("rows", api.AuditVerified, func(a *api.SinkAudit) bool {
		return a.VerifiedTo.After(now) && a.VerifiedSince != nil && a.VerifiedSince.Equal(since)
	})
	d.exec("DELETE FROM t WHERE n = 200")
	d.awaitAudit("rows", api.AuditDiffers, func(a *api.SinkAudit) bool { return a.DifferentRecords() == 1 })
}

func TestABackfillWithoutRecordsLeavesNothingUnverified(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	defer d.run(d.inDir(auditOn + auditedRows + "backfill = 'oldest'\n"))()
	d.awaitAudit("rows", api.AuditUnverified, func(a *api.SinkAudit) bool { return strings.Contains(a.Reason, "no delivery") })
	d.numbered(0, 1)
	d.awaitWhole("rows")
}

// Rows are looked up by the keys and folders that the present mapping gives, so these would go unnoticed.
func TestRowsThatANewFilterExcludesAreNotVerified(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2)
	const when = `when = 'value != "0"'`
	sinks := d.inDir(auditOn + upsertOf("keys", when+", "+keyAndNumber, `key = ["k"]`) +
		"[sinks.files]\nfile = { dir = 'DIR/files', path = 'k={key}' }\nmapping." + when + "\n")
	defer d.run(sinks)()
	d.awaitWhole("keys", "files")
	d.reloadWith(strings.ReplaceAll(sinks, `!= "0"`, `!= "1"`))
	d.awaitSince("keys", "mapping")
	d.awaitSince("files", "mapping")
	d.staysSince("keys", "files")
	d.reloadWith(strings.ReplaceAll(sinks, `!= "0"`, `!= "7"`))
	d.awaitWhole("keys", "files")
}

func TestAnAdoptedOrRenamedSinkIsVerifiedSinceThen(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2)
	sinks := d.inDir(auditOn + auditedRows)
	stop := d.run(sinks)
	d.awaitWhole("rows")
	stop()

	sinks = strings.Replace(sinks, "[sinks.rows]", "[sinks.renamed]", 1)
	stop = d.run(sinks + d.inDir("[sinks.late]\nstartFrom = 'newest'\nfile.dir = 'DIR/late'\n"))
	d.numbered(0, 3)
	d.awaitSince("renamed", "renamed")
	d.verifyOlder("renamed", exitOK, "renamed: equal, 3 records")
	d.awaitWhole("late")
	stop()

	d.configure(sinks)
	d.loseLogAndAdopt()
	d.numbered(0, 4)
	defer d.start()()
	d.awaitSince("renamed", "adoption")
	d.verifyOlder("renamed", exitOK, "renamed: equal, 4 records")
}

func TestReleasedBatchesCountOnlyIfTheyWereVerified(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	named := func(name string) string {
		return strings.NewReplacer("rows", name, `"t"`, `"`+name+`"`).Replace(auditedRows)
	}
	run := func(retention, sinks string) (stop func()) {
		d.configure(d.inDir(auditOn + sinks))
		text, err := os.ReadFile(d.path("forebay.toml"))
		d.must(err)
		d.must(os.WriteFile(d.path("forebay.toml"), []byte(strings.Replace(string(text), `"1h"`, retention, 1)), 0o600))
		return d.start()
	}
	d.numbered(0, 1, 2)
	stop := run(`"1h"`, named("same")+named("changed")+named("exempt")+"audit = false\n")
	d.awaitWhole("same", "changed")
	stop()
	sinks := named("same") + strings.Replace(named("changed"), "int(value)", "int(value) * 100", 1) + named("exempt")
	stop = run(`"1h"`, sinks+"audit = false\n")
	d.awaitSince("changed", "mapping")
	d.staysSince("changed")
	stop()

	stop = run(`"6s"`, sinks+"audit = false\n")
	d.awaitAudit("changed", api.AuditVerified, func(a *api.SinkAudit) bool { return strings.Contains(a.VerifyOlder, "--from-kafka") })
	stop()
	defer run(`"1h"`, sinks+named("added"))()
	d.awaitAudit("exempt", api.AuditUnverified, func(a *api.SinkAudit) bool { return a.VerifiedSince != nil })
	d.numbered(0, 3)
	d.awaitSince("exempt", "before the continuous audit")
	d.verifyOlder("exempt", exitOK, "exempt: equal, 3 records")
	d.awaitSince("changed", "mapping")
	d.verifyOlder("changed", exitFailure, "2 records with different values")
	d.awaitWhole("same", "added")
}
