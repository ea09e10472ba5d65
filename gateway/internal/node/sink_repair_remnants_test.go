package node

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
)

// usersWithPins has delivered one user to a table that also has an older row.
type usersWithPins struct {
	// table is "" if the sink creates it. older inserts the older row.
	table, older string
	// before and after are the keys of the mapping, and settings are those of the table.
	before, after, settings string
	// shown selects the values of a row. want has both rows after the printed statements have run.
	shown string
	want  []string
}

const (
	userRecord = `{"id":1,"city":"Oslo","pin":"secret","home":{"zip":"secret","town":"Moss"},"cards":[{"cvc":"secret","n":1}]}`
	keeping    = `mode = "upsert", key = ["id"], absent = "keep", addColumns = true`
	olderUser  = "INSERT INTO users (id, city, pin) VALUES (0, 'Rome', 'secret')"
	handMade   = "CREATE TABLE users (id INTEGER PRIMARY KEY, city TEXT, pin TEXT, note TEXT)"
	byFields   = `fields = "json"`
	withoutPin = byFields + `, exclude = ["pin"]`
)

func (u usersWithPins) deliver(t *testing.T) (*place, *running, *broker) {
	t.Helper()
	p, b := tracedPlace(t)
	if u.table != "" {
		p.execute(u.table)
	}
	if !strings.Contains(u.settings, "table =") {
		u.settings += `, table = "users"`
	}
	p.sinks = fmt.Sprintf("[sinks.rows]\nmapping = { %s }\nsqlite = { path = %q, shared = true, %s }\n", u.before, p.path("rows.db"), u.settings)
	r := p.up()
	b.produce("clicks", 0, userRecord)
	r.awaitNext("clicks", 0, 1)
	r.awaitCaughtUp()
	p.execute(u.older)
	p.save("{ "+u.before+" }", "{ "+u.after+" }")
	return p, r, b
}

var printedUpdate = regexp.MustCompile(`(?m)^  (UPDATE .*;)$`)

// refusedRepair returns the statements that a repair prints when it fails.
func (r *running) refusedRepair(order api.RewindOrder) (statements []string) {
	r.t.Helper()
	var err error
	r.untilLed(func() error {
		_, err = r.RepairSink(r.t.Context(), "rows", order, func(string) {})
		return err
	}, "the repair is incomplete")
	for _, match := range printedUpdate.FindAllStringSubmatch(err.Error(), -1) {
		statements = append(statements, match[1])
	}
	return statements
}

func TestARepairPrintsWhatRemovesTheValuesOfAnOmittedField(t *testing.T) {
	t.Parallel()
	const (
		cityAndPin = "city, pin FROM users"
		idAndCity  = `columns = [{ name = "id", value = "int(json(value).id)" }, { name = "city", value = "json(value).city" }`
	)
	cleared := []string{`["Rome",null]`, `["Oslo",null]`}
	for name, u := range map[string]usersWithPins{
		"exclude": {"", olderUser, byFields, withoutPin, keeping, cityAndPin, cleared},
		"reset":   {"", olderUser, byFields, withoutPin, strings.Replace(keeping, "keep", "reset", 1), cityAndPin, cleared},
		"insert":  {"", olderUser, byFields, withoutPin, "addColumns = true", cityAndPin, cleared},
		"soft-deleted": {
			"", "INSERT INTO users (id, city, pin, gone) VALUES (0, 'Rome', 'secret', 1)", byFields, withoutPin,
			keeping + `, deleteOnNil = true, softDelete = "gone"`, cityAndPin, cleared,
		},
		"pattern": {"", strings.Replace(olderUser, "users", "of_clicks", 1), byFields, withoutPin, keeping + `, table = "of_{topic}"`, "city, pin FROM of_clicks", cleared},
		"pattern without a topic": {
			"", strings.Replace(olderUser, "users", "in_0", 1), byFields, withoutPin, keeping + `, table = "in_{string(partition)}"`, "city, pin FROM in_0", cleared,
		},
		"include, beside an application's column": {
			handMade, olderUser + "; UPDATE users SET note = 'called'", byFields, byFields + `, include = ["id", "city"]`, keeping,
			"city, pin, note FROM users",
			[]string{`["Rome",null,"called"]`, `["Oslo",null,"called"]`},
		},
		"not null": {
			strings.Replace(handMade, "pin TEXT", "pin TEXT NOT NULL DEFAULT '-'", 1), olderUser, byFields, withoutPin, keeping,
			cityAndPin,
			[]string{`["Rome","-"]`, `["Oslo","-"]`},
		},
		"removed column": {
			"", olderUser, idAndCity + `, { name = "pin", value = "json(value).pin" }]`, idAndCity + "]", `mode = "upsert", key = ["id"]`, cityAndPin, cleared,
		},
		"flattened": {
			"", "INSERT INTO users (id, home_zip, home_town) VALUES (0, 'secret', 'Bari')", byFields + `, flatten = "_"`, byFields + `, flatten = "_", exclude = ["home.zip"]`, keeping,
			"home_zip, home_town FROM users",
			[]string{`[null,"Bari"]`, `[null,"Moss"]`},
		},
		"members": {
			"", `INSERT INTO users (id, home, cards) VALUES (0, '{"Zip":"secret","town":"Bari"}', '[{"n":1},{"cvc":"secret"}]')`,
			byFields, byFields + `, exclude = ["home.zip", "cards.cvc"]`, keeping,
			"json(home), json(cards) FROM users",
			[]string{`[{"town":"Bari"},[{"n":1},{}]]`, `[{"town":"Moss"},[{"n":1}]]`},
		},
		"rest column": {
			"CREATE TABLE users (id INTEGER PRIMARY KEY, more TEXT)", `INSERT INTO users VALUES (0, '{"pin":"secret","city":"Rome"}')`,
			byFields + `, rest = "more"`, byFields + `, rest = "more", include = ["id", "city"]`, strings.Replace(keeping, "true", "false", 1),
			"json(more) FROM users",
			[]string{`[{"city":"Rome"}]`, `[{"city":"Oslo"}]`},
		},
		"rename": {
			"", olderUser, byFields, byFields + `, rename = { city = "town" }`, keeping,
			"city, town FROM users",
			[]string{`["Rome",null]`, `[null,"Oslo"]`},
		},
		"rename of a flattened object": {
			"", "INSERT INTO users (id, home_town) VALUES (0, 'Bari')", byFields + `, flatten = "_"`, byFields + `, flatten = "_", rename = { home = "at" }`, keeping,
			"home_town, at_town FROM users",
			[]string{`["Bari",null]`, `[null,"Moss"]`},
		},
		"mask and rename": {
			"", olderUser, byFields, byFields + `, mask = { pin = "***" }, rename = { pin = "code" }`, keeping,
			"pin, code FROM users",
			[]string{`[null,null]`, `[null,"***"]`},
		},
		"mask": {"", olderUser, byFields, byFields + `, mask = { pin = "***" }`, keeping, cityAndPin, []string{`["Rome","***"]`, `["Oslo","***"]`}},
		"hash": {"", olderUser, byFields, byFields + `, hash = ["pin"], hashKey = "k"`, keeping, "length(pin) FROM users", []string{"[null]", "[64]"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, r, _ := u.deliver(t)
			p.execute(r.refusedRepair(oldest())...)
			p.execute("CREATE VIEW rows AS SELECT id AS rowid, json_array(" + strings.Replace(u.shown, " FROM", ") AS v FROM", 1))
			p.wantRowsOnce(u.want)
			r.repairRows(oldest(), "")
			p.wantRowsOnce(u.want)
		})
	}
}

func TestEachKindOfRepairReportsTheValuesOfAnExcludedField(t *testing.T) {
	t.Parallel()
	p, r, b := usersWithPins{older: olderUser, before: byFields, after: withoutPin, settings: keeping}.deliver(t)
	const statement = `UPDATE "users" SET "pin" = NULL WHERE "pin" IS NOT NULL;`
	warns := func(what string, warnings []string) {
		t.Helper()
		if !strings.Contains(strings.Join(warnings, " "), statement) {
			t.Errorf("%s warns of %q", what, warnings)
		}
	}
	warns("a dry run", r.repairRows(api.RewindOrder{To: "oldest", DryRun: true}, "").Warnings)
	warns("a manual rewind", r.rewindRows(oldest()).Warnings)
	warns("an accepting repair", r.repairRows(accepting(oldest(), api.RiskOutdated), "").Warnings)
	if got := r.refusedRepair(allOfKafka()); !slices.Equal(got, []string{statement}) {
		t.Errorf("the backfill prints %q", got)
	}
	p.execute(statement)
	r.repairRows(allOfKafka(), "")

	b.produce("clicks", 0, `{"id":2,"pin":"secret","city":null,"home":{},"cards":[]}`)
	r.awaitColumns("rows", "[] [city] map[]")
}

func TestARepairDoesNotTakeTheColumnsOfAWholeRecordForItsFields(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = fmt.Sprintf("[sinks.rows]\nmapping.when = 'offset < 5'\nsqlite = { path = %q, table = 'records' }\n", p.path("rows.db"))
	r := p.up()
	b.produce("clicks", 0, `{"value":1,"timestamp":2}`)
	r.awaitNext("clicks", 0, 1)
	r.awaitCaughtUp()
	p.save("offset < 5", "offset < 6")
	r.repairRows(oldest(), "")
}

// The operator has excluded the field so that the sink does not overwrite the application's values.
func TestARepairLeavesAnApplicationsColumnThatWasAlwaysExcluded(t *testing.T) {
	t.Parallel()
	_, r, _ := usersWithPins{table: handMade, older: olderUser, before: withoutPin, after: withoutPin, settings: keeping}.deliver(t)
	if done := r.repairRows(oldest(), ""); len(done.Warnings) > 0 {
		t.Errorf("the repair warns of %q", done.Warnings)
	}
}
