package cli

import (
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
)

// An unstored field is a problem until the operator mends it, and the advice brings its values back.
func TestAnUnstoredFieldIsMended(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	db := d.path("orders.db")
	sink := fmt.Sprintf("[sinks.orders]\nmapping = { fields = \"json\" }\n[sinks.orders.sqlite]\npath = %q\ntable = \"orders\"\n", db)
	says := func(line, want string) string {
		t.Helper()
		out, errs, code := d.command(line)
		if code != exitOK || !strings.Contains(out+errs, want) {
			t.Fatalf("%s ended with %d, want %q:\n%s%s", line, code, want, out, errs)
		}
		return out
	}
	awaitMetric := func(name string, want int) {
		t.Helper()
		line := fmt.Sprintf("forebay_sink_%s{lane=\"0\",sink=\"orders\"} %d\n", name, want)
		d.await(line, func() bool { return strings.Contains(d.get("/metrics"), line) })
	}

	stop := d.run(sink)
	d.produce(0, `{"id":1}`)
	d.awaitSinks("idle", 2, "orders")
	d.produce(0, `{"id":2,"coupon":"SPRING"}`)
	d.awaitSinks("idle", 3, "orders")
	stop()
	d.move()
	d.run(sink)
	awaitMetric("unstored_fields", 1)
	if out, _, code := d.command("status --check"); code == exitOK || !strings.Contains(out, `"coupon"`) {
		t.Errorf("status --check ended with %d:\n%s", code, out)
	}
	audit := "audit --sink orders -c " + d.path("forebay.toml")
	says(audit, `"coupon"`)

	d.configure(sink + "addColumns = false\n")
	says("config reload", "addColumns")
	awaitMetric("unstored_fields", 0)

	d.configure(strings.Replace(sink, `"json"`, `"json", rest = "_rest"`, 1) + "addColumns = true\n")
	says("config reload", "rest")
	statement := regexp.MustCompile(`(?s)DELETE FROM.*?;`).FindString(says("sinks rewind orders --to oldest", "DELETE"))
	handle, err := sql.Open("sqlite", "file:"+db+"?_pragma=busy_timeout(60000)")
	if err != nil {
		t.Fatal(err)
	}
	_, err = handle.ExecContext(t.Context(), statement)
	if err := errors.Join(err, handle.Close()); err != nil {
		t.Fatal(err)
	}
	says("sinks resume orders", "")
	d.produce(0, `{"id":"n/a"}`)
	d.awaitSinks("idle", 4, "orders")
	awaitMetric("rest_values_total", 1)
	says("status", "stored in _rest: id (1)")
	says(audit, "equal")
	want := map[string]string{"0": "1", "1": "2|SPRING", "2": `{"id":"n/a"}`}
	if got := d.table(db, `SELECT _offset, concat_ws('|', id, coupon, _rest) FROM orders`); !maps.Equal(got, want) {
		t.Errorf("the table has %v", got)
	}
}
