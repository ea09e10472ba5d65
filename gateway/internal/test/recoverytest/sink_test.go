package recoverytest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// kind is also the name of the sink.
type kind string

const (
	inserts   kind = "inserts"
	versioned kind = "versioned"
	uniques   kind = "uniques"
	debezium  kind = "debezium"
	totals    kind = "totals"
	files     kind = "files"
	requests  kind = "requests"
)

func (k kind) isTable() bool  { return k != files && k != requests }
func (k kind) isUpsert() bool { return k == versioned || k == uniques || k == debezium }

// mistake is a fault of a mapping.
type mistake string

const (
	none         mistake = ""
	wrongValue   mistake = "value"
	typo         mistake = "typo"
	wrongFilter  mistake = "filter"
	wrongKey     mistake = "key"
	wrongVersion mistake = "version"
	// violation gives values that only the table's CHECK refuses.
	violation mistake = "violation"
)

func (k kind) mistakes() []mistake {
	all := []mistake{wrongValue, typo, wrongFilter}
	switch k {
	case versioned:
		return append(all, wrongKey, wrongVersion, wrongVersion)
	case uniques, totals:
		return append(all, wrongKey)
	}
	return all
}

// row is what every destination holds, apart from offsets.
type row struct {
	ID, Seq, Total int
	Note           string
}

// sink is the configuration of one sink, and what has happened to it.
type sink struct {
	kind    kind
	policy  string
	mistake mistake
	// pattern is the setting table, and table is what it gives for the sink's main topic.
	pattern, table string
	// skipsPoison is true once the operator has filtered the poison records out.
	skipsPoison bool
	// backfills sets the key backfill. slow sets a maxRate, so that a mishap meets a backfill.
	backfills, slow bool
	takesPosts      bool
	// expires sets expiresAfter.
	expires bool
	// erased has the changes whose rows an operator has erased, and removed those that have expired, by seq.
	erased, removed map[int]bool
	// foreign is nil except during some repairs.
	foreign *foreignData

	// damaged is true from a mishap until its repair.
	damaged bool
	// tampered is true once the destination has differed from what the log delivered.
	tampered bool
	// olderThanLog is true if the sink has got records that no rewind reaches.
	olderThanLog bool
	// beyondLog is true if the log lacks records that the repair would need.
	beyondLog bool
	// hasAccepted is true between the operator's consent to a loss in a backfill and the next repair.
	hasAccepted bool
	// wasBackfilled is true once an operator has repaired the sink from Kafka.
	wasBackfilled bool
	// lacksHistory is true once the operator has accepted, in an adoption, that all of its tables lack records.
	lacksHistory bool
	// givenUp is true if the advice has not led to the right data, for a good reason.
	givenUp bool
}

func (s *sink) name() string { return string(s.kind) }

// outgrowLog notes that no rewind reaches what has happened so far.
func (s *sink) outgrowLog() {
	s.olderThanLog = true
	s.beyondLog = s.damaged
}

func (s *sink) mapping() string {
	id, seq, total, when := "int(R.id)", "int(R.seq)", "int(R.total)", "true"
	spoil := func(expression *string, wrong string) {
		if s.hasTwin() {
			wrong = fmt.Sprintf("(topic endsWith '%s' ? %s : %s)", twinSuffix, *expression, wrong)
		}
		*expression = wrong
	}
	switch s.mistake {
	case wrongValue:
		spoil(&total, total+" * 100")
	case violation:
		spoil(&total, total+" * 1000000000")
	case typo:
		spoil(&total, "int(R.totl + 0)")
	case wrongFilter:
		spoil(&when, "int(R.seq) % 2 == 0")
	case wrongKey:
		spoil(&id, id+" + 100")
	case wrongVersion:
		spoil(&seq, seq+" * 1000")
	}
	if s.skipsPoison {
		when += " && int(R.id) != 99"
	}
	column := func(name, value string) string { return fmt.Sprintf("{ name = %q, value = %q }, ", name, value) }
	columns := column("total", total) + column("part", "partition") + column("pos", "offset")
	if strings.Contains(s.pattern, "lower(topic)") { // a DELETE cannot tell from the name which topics a table has
		columns += column("source", "topic")
	}
	if s.kind == debezium {
		return strings.ReplaceAll(fmt.Sprintf(`{ unwrap = "debezium", when = %q, columns = [%s] }`, when, columns), "R.", "row.")
	}
	columns += column("id", id) + column("seq", seq) + column("note", "string(R.note)")
	if s.expires {
		columns += column("made", "string(R.made)")
	}
	return strings.ReplaceAll(fmt.Sprintf("{ when = %q, columns = [%s] }", when, columns), "R.", "json(value).")
}

// tableKeys returns the settings of an SQL sink, besides its database.
func (k kind) tableKeys(pattern string) string {
	keys := fmt.Sprintf("table = %q", pattern)
	switch k {
	case versioned:
		return keys + `, mode = "upsert", key = ["id"], version = "seq"`
	case uniques, debezium:
		return keys + `, mode = "upsert", key = ["id"]`
	case totals:
		return keys + `, mode = "accumulate", key = ["id"], update = { total = "total + excluded.total", seq = "seq + excluded.seq" }`
	}
	return keys
}

func (k kind) createTable(name string) string {
	columns := "id bigint, seq bigint NOT NULL, total bigint NOT NULL CHECK (total < 1000000000), note varchar(40), part bigint, pos bigint, source varchar(40), theirs varchar(40), made varchar(40)"
	if k != inserts {
		columns += ", PRIMARY KEY (id)"
	}
	if k == uniques {
		columns += ", UNIQUE (note)"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s)", name, columns)
}

// model returns the rows that a history should give.
func (k kind) model(history []change) []row {
	rows := map[int]row{}
	for _, c := range history {
		r := row{ID: c.id, Seq: c.seq, Total: c.total, Note: c.email}
		switch {
		case k == debezium && c.op == "d":
			delete(rows, c.id)
		case k == debezium:
			r.Note = c.body
			rows[c.id] = r
		case k.isUpsert():
			rows[c.id] = r
		case k == totals:
			rows[c.id] = row{ID: c.id, Seq: rows[c.id].Seq + c.seq, Total: rows[c.id].Total + c.total}
		default:
			rows[c.seq] = r
		}
	}
	return sorted(slices.Collect(maps.Values(rows)))
}

func sorted(rows []row) []row {
	slices.SortFunc(rows, func(a, b row) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return rows
}
