package cli

import (
	"fmt"
	"strings"
	"testing"

	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/preflight"
	"forebay/internal/base/terminal"
)

func TestThePlanOfManyTablesFitsAScreen(t *testing.T) {
	t.Parallel()
	var plan preflight.Plan
	var findings []validate.Finding
	for i := range 200 {
		name := fmt.Sprint("t", i)
		start, table := preflight.PartitionStart{Topic: name, Reason: preflight.FromCommitted, Records: 2}, preflight.TablePlan{Name: name, Exists: i != 70}
		if i == 150 {
			start.Reason, table.Added = preflight.FromEarliest, []preflight.ColumnPlan{{Name: "ssn", Type: "text"}}
		}
		plan.Receivers = append(plan.Receivers, preflight.ReceiverPlan{Name: name, Partitions: []preflight.PartitionStart{start}})
		plan.Sinks = append(plan.Sinks, preflight.SinkPlan{Name: name, Topics: []string{name}, Tables: []preflight.TablePlan{table}})
		findings = append(findings, validate.Finding{Status: preflight.OK, Key: "sinks." + name})
	}
	text := renderFindings(terminal.Screen{Width: 80}, "forebay.toml", findings, plan, nil)
	for _, want := range []string{"200 checks", "398 records", "receivers t150 start 1 partition at the OLDEST", "creates 1 table: t70", "t150 (ssn)", "198 tables"} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) || strings.Count(text, "\n") > 24 {
			t.Errorf("%q is missing, or this exceeds a screen:\n%s", want, text)
		}
	}
}

func TestThePlanDistinguishesMaskedFromHashedFields(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.produce(0, `{"id": 1, "ssn": "1", "email": "a@b"}`)
	d.configure(fmt.Sprintf(`[sinks.users]
sqlite = { path = %q, table = "users" }
mapping = { fields = "json", mask = { ssn = "***" }, hash = ["email"], hashKey = "0123456789abcdef0123456789abcdef" }
`, d.path("out.db")))
	if out, errs, _ := d.command("validate --connect -c " + d.path("forebay.toml")); !strings.Contains(out, "masks ssn; hashes email\n") {
		t.Errorf("%s%s", out, errs)
	}
}
