package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/test/await"
)

func TestARedriveReportsObsoleteAndUnverifiedRecords(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	const mapping = `columns = [{ name = "k", value = "int(string(value)[0:1])" }, { name = "n", value = "int(value)" }]`
	sinks := d.inDir(upsertOf("last", mapping, `key = ["k"]`) + `refused = "park"`)
	d.exec("CREATE TABLE last (k INTEGER PRIMARY KEY, n INTEGER CONSTRAINT small CHECK (n < 100))")
	d.run(sinks)
	d.produce(0, "100", "bad", "11")
	await.That(t, "two parked records", func() bool {
		out, _, _ := d.command("parked redrive --all --dry-run")
		return strings.Contains(out, "may overwrite newer rows: 1") && strings.Contains(out, "would be discarded: 1")
	})
	for _, c := range []struct {
		flags, out, errs string
		code             int
	}{
		{"--keep-unverified", "redriven: 0\nobsolete records discarded: 1", "remain parked: 1; parked record 2 ", exitFailure},
		{"", "parked records redriven: 1\n", "warning: 1 record may overwrite newer rows", exitOK},
	} {
		out, errs, code := d.command("parked redrive --all " + c.flags)
		if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.errs) {
			t.Errorf("with %q: exit code %d\n%s%s", c.flags, code, out, errs)
		}
	}
	d.says(exitOK, "", "last: equal")
}

func TestARedriveWarnsOfANodeThatCannotCompareRecords(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > int64(len(`{"lane":0,"ids":[7]}`+"\n")) {
			http.Error(w, `{"error":"cannot parse the request body: json: unknown field"}`, http.StatusBadRequest)
			return
		}
		_, _ = w.Write([]byte(`{"redriven":1,"left":0}`))
	}))
	defer node.Close()
	d := &harness{t: t, address: node.URL}
	if out, errs, code := d.command("parked redrive 0-7"); code != exitOK || !strings.Contains(out, "redriven: 1") || !strings.Contains(errs, "before version 0.7") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	for _, flag := range []string{"--dry-run", "--keep-unverified"} {
		if out, _, code := d.command("parked redrive 0-7 " + flag); code == exitOK {
			t.Errorf("the node has ignored %s: %s", flag, out)
		}
	}
}
