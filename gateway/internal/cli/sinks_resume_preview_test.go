package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// previewSays runs a dry run of a resume for the sink "rows", and checks its exit code and output.
func (d auditHarness) previewSays(flags string, code int, texts ...string) {
	d.t.Helper()
	out, errs, got := d.command("sinks resume rows --dry-run " + flags)
	for _, text := range texts {
		if got != code || !strings.Contains(out+errs, text) {
			d.t.Errorf("%q: exit code %d, want %d and %q:\n%s%s", flags, got, code, text, out, errs)
		}
	}
}

func TestADryRunOfResumeRunsItsChecksAndChangesNothing(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	sinks := d.inDir(auditedRows)
	d.run(sinks)
	d.awaitSinks("idle", 2, "rows")
	d.previewSays("", exitOK, "is not paused")
	d.previewSays("--accept-missing", exitFailure, "no loss was accepted")
	if _, errs, code := d.command("sinks resume none --dry-run"); code != exitFailure || !strings.Contains(errs, "rows") {
		t.Errorf("an unknown sink: exit code %d, %s", code, errs)
	}

	d.order("sinks rewind rows --to oldest")
	d.previewSays("", exitFailure, "rows that would be duplicated")
	d.previewSays("--accept-repeats", exitOK, "can be resumed", "waiting in the log: 1")
	d.exec("DELETE FROM t")
	d.configure(strings.ReplaceAll(sinks, "int(value)", "int(value"))
	d.previewSays("", exitFailure, "previous mapping")
	d.configure(strings.ReplaceAll(sinks, "int(value)", "int(value) + 1"))
	d.previewSays("", exitOK, "can be resumed", "switch to the changed mapping", "repeats the check with the changed mapping")
	d.previewSays("-o json", exitOK, `"dryRun": true`, `"newMapping": true`, `"paused": true`)

	// The dry runs have neither applied the mapping nor released the rewind, so it can still be checked.
	d.configure(sinks)
	d.previewSays("-o json", exitOK, `"newMapping": false`)
	d.exec("INSERT INTO t VALUES (0, 0, 1)")
	if _, errs, code := d.command("sinks resume rows"); code != exitFailure {
		t.Fatalf("the rewind was released: exit code %d, %s", code, errs)
	}
	d.exec("DELETE FROM t")
	d.order("sinks resume rows")
	d.awaitSinks("idle", 2, "rows")

	d.order("sinks detach rows")
	d.previewSays("", exitOK, "can be resumed", "from Kafka")
	d.previewSays("-o json", exitOK, `"paused": true`, `"fromKafka": true`)
}

func TestADryRunOfResumeNamesTheLossThatItWouldAccept(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	stop := d.run(d.inDir(auditedRows))
	d.awaitSinks("idle", 2, "rows")
	stop()
	d.must(os.Remove(d.path("out.db")))
	d.logged()
	d.await("the sink to stop", func() bool {
		_, errs, _ := d.command("sinks resume rows --dry-run")
		return strings.Contains(errs, "would stop again")
	})
	d.previewSays("--accept-missing", exitOK, "This loss would be accepted")
	d.order("sinks resume rows")
	d.previewSays("", exitOK, "would stop again")
}

// A node of 0.5 ignores unknown fields of a resume request, so a dry run must not reach that route.
func TestADryRunOfResumeDoesNotResumeAnOlderNode(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	routes.HandleFunc("POST /api/v1/sinks/rows/resume", func(http.ResponseWriter, *http.Request) { t.Error("the sink was resumed") })
	routes.HandleFunc("GET /api/v1/status", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"node":"n1","version":"0.5.0","lanes":[]}`)
	})
	routes.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"not found"}`, http.StatusNotFound)
	})
	node := httptest.NewServer(routes)
	defer node.Close()
	var out bytes.Buffer
	code := (&program{out: &out, err: &out}).run(t.Context(), []string{"sinks", "resume", "rows", "--dry-run", "--addr", node.URL})
	if code != exitFailure || !strings.Contains(out.String(), "requires 0.6") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
