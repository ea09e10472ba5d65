package recoverytest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/api"
)

// firstForeignID is above all ids that a mapping produces.
const firstForeignID = 1000

// foreignData is what another program has in a sink's table during one repair.
type foreignData struct {
	what string
	// count is a query whose result must stay want.
	count string
	want  int
	// withdraw is the statement with which the operator moves the data away.
	withdraw string
	// costs lists the reasons with which an operator would agree to lose the data.
	costs api.Risks
}

// share lets another program write to the table that is about to be repaired.
func (o operator) share() {
	k := o.sink
	table, rows := k.table, o.settledRows()
	switch draw := o.rand.IntN(3); {
	case draw == 0 || len(rows) == 0:
		where := fmt.Sprintf(" FROM %s WHERE id >= %d", table, firstForeignID)
		o.database.exec(fmt.Sprintf("INSERT INTO %s (id, seq, total, note) VALUES (%d, 0, 0, 'theirs')", table, firstForeignID))
		k.foreign = &foreignData{what: "another writer's row", count: "SELECT count(*)" + where, withdraw: "DELETE" + where, costs: api.Risks{api.RiskRows, api.RiskFiltered}}
		k.tampered = true
	case draw == 1 || k.kind == inserts:
		o.database.exec(fmt.Sprintf("UPDATE %s SET theirs = 'called' WHERE id = %d", table, pick(o.rand, rows).ID))
		k.foreign = &foreignData{
			what: "an application's value", count: "SELECT count(theirs) FROM " + table,
			withdraw: "UPDATE " + table + " SET theirs = NULL", costs: api.Risks{api.RiskValues},
		}
	default:
		o.database.exec("CREATE TABLE calls (who bigint, FOREIGN KEY (who) REFERENCES " + table + " (id) ON DELETE CASCADE)")
		o.database.exec(fmt.Sprintf("INSERT INTO calls VALUES (%d)", pick(o.rand, rows).ID))
		k.foreign = &foreignData{
			what: "a referring row", count: "SELECT count(*) FROM calls JOIN " + table + " ON who = id",
			withdraw: "DROP TABLE calls", costs: api.Risks{api.RiskLinked},
		}
	}
	k.foreign.want = o.database.count(k.foreign.count)
	o.t.Log("event:", k.foreign.what, "in", table)
}

// settledRows returns the rows that no record deletes, and that no first delivery resets.
func (o operator) settledRows() []row {
	if o.sink.kind == debezium && o.blocked[o.sink.name()] {
		return nil
	}
	return slices.DeleteFunc(o.rows(o.sink), func(r row) bool {
		return o.sink.kind == debezium && slices.ContainsFunc(o.source.history, func(c change) bool { return c.id == r.ID && c.op == "d" })
	})
}

func (o operator) checkForeignData() {
	o.t.Helper()
	if f := o.sink.foreign; f != nil && o.database.count(f.count) != f.want {
		o.t.Fatalf("the repair of %s has destroyed %s", o.sink.kind, f.what)
	}
}

// withdraw reports whether there was foreign data, which may have been the cause of a refusal.
func (o operator) withdraw() bool {
	o.t.Helper()
	f := o.sink.foreign
	if f == nil {
		return false
	}
	o.checkForeignData()
	o.t.Log("event: the operator moves away", f.what)
	o.database.exec(f.withdraw)
	o.sink.foreign = nil
	return true
}

var acceptFlag = regexp.MustCompile(`--accept=(\S+)`)

// acceptedBy returns the reasons that a command line accepts.
func acceptedBy(line string) (risks api.Risks) {
	for _, match := range acceptFlag.FindAllStringSubmatch(line, -1) {
		for word := range strings.SplitSeq(match[1], ",") {
			risks = risks.With(api.Risk(word))
		}
	}
	return risks
}

// follow returns the advised command, unless that would agree to lose the foreign data. The operator
// then moves the data away, and repeats the refused command.
func (o operator) follow(refused, advised string) string {
	f := o.sink.foreign
	if f != nil && slices.ContainsFunc(acceptedBy(advised), func(r api.Risk) bool { return slices.Contains(f.costs, r) }) {
		o.withdraw()
		return refused
	}
	return advised
}
