package sqltest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// oldNote is a row of forebay_ledger in which version 0.6 has saved a warning. All of these were
// written by that version.
type oldNote struct {
	seq  int64
	text string
}

// upgrade stores notes of version 0.6, and opens a sink whose log has no notices yet.
func (l *leaders) upgrade(notes ...oldNote) {
	l.t.Helper()
	for _, n := range notes {
		text := strings.ReplaceAll(n.text, `\`, "~") // dialects disagree about a backslash in a literal
		backslash := "char(92)"
		if !l.isFile() && l.DB.Kind.Name == "postgres" {
			backslash = "chr(92)"
		}
		l.DB.Exec(l.t, fmt.Sprintf(`INSERT INTO forebay_ledger (target, log_id, lane, seq, gateway, sink, term, "at", "rows")
			VALUES ('%s', '', 0, %d, 'gw', replace('%s', '~', %s), 1, 0, 0)`, l.target.Table, n.seq, strings.ReplaceAll(text, "'", "''"), backslash))
	}
	l.sink = nil
	l.reopen()
}

func codesAre(t *testing.T, sink sinks.Sink, want ...notice.Code) {
	t.Helper()
	var got []notice.Code
	for _, n := range noticeSet(sink).Lasting() {
		got = append(got, n.Code)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the codes are %q, want %q", got, want)
	}
}

// oldNoteCases are the cases for warnings that an earlier release saved.
type oldNoteCases struct{ FieldCases }

// oldWarnings imports notes, repeats the records that caused them, and then fixes the cause.
func (c oldNoteCases) oldWarnings(t *testing.T) {
	t.Run("Resets", c.oldResets)
	t.Run("Key", c.oldKey)
	t.Run("Type", c.oldType)
	t.Run("Unstored", c.oldUnstored)
	t.Run("Spellings", c.oldSpellings)
	t.Run("Diverted", c.oldDiverted)
}

func (c oldNoteCases) oldResets(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE old_reset (id int PRIMARY KEY, a int, b int)")
	target := upsertInto("old_reset")
	target.Preserve = []string{"typo"}
	l := c.leaders(t, target, ofJSON())
	l.upgrade(oldNote{5575135322549015040, `warning preserve a43f70bbdd267f93 "old_reset" "typo" ""`},
		oldNote{6340573718383149638, `warning resets dab0634b498a0db1 "old_reset" "b" ""`})
	noticesHave(t, l.sink, `their fields: "b"`, `preserve: "typo"`)
	l.deliver(Lines(`{"id":1,"a":1}`)...)
	codesAre(t, l.sink, notice.ColumnsReset, notice.UnknownColumn)

	l.target.Absent = sqlsink.Keep
	l.restartWarns(`"typo"`)
	l.deliver()
	l.expectNotes(2)
	l.target.Absent = ""
	l.restartWarns(`"typo"`) // the note that remains does not revive its warning
}

func (c oldNoteCases) oldKey(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE old_key (id int, region int PRIMARY KEY)")
	l := c.leaders(t, upsertInto("old_key"), ofEvents())
	l.upgrade(oldNote{5745217344333444425, `warning otherKey 65379b8e7c927058 "old_key" "" "has a different key than its events, so rows may be merged or left behind: ` +
		`give the table the same primary key as the source, or set ignoreEventKey = true if the table's key is correct"`})
	codesAre(t, l.sink, notice.KeyMismatch)
	l.deliver(inserted(1, intColumn("id", 1), intColumn("region", 1)))
	codesAre(t, l.sink, notice.KeyMismatch)
}

func (c oldNoteCases) oldType(t *testing.T) {
	if !c.isFile() {
		t.Skip("the digest includes the name that the database gives the type")
	}
	c.DB.Exec(t, "CREATE TABLE old_type (id int PRIMARY KEY, a int)")
	l := c.leaders(t, upsertInto("old_type"), ofEvents())
	l.upgrade(oldNote{5747227463728811183, `warning otherType 34480cc632d8771e "old_type" "a" "is causing records to be refused: ` +
		`column \"a\" is INT: cannot store the source value: recreate the table with type TEXT for this column"`})
	noticesHave(t, l.sink, `table "old_type" is causing records to be refused: column "a" is INT`)
	l.deliver(inserted(1, intColumn("id", 1), textColumn("a", "x")))
	codesAre(t, l.sink, notice.ColumnType)
	l.alterWarns(retyped("old_type", "a", "text"))
}

func (c oldNoteCases) oldUnstored(t *testing.T) {
	l := c.leaders(t, insertInto("old_lossy"), ofJSON())
	l.deliver(Lines(`{"id":1}`)...)
	l.upgrade(oldNote{1148061799981668966, `"old_lossy" "_id" 1 false`}, oldNote{1852672561718449055, `"old_lossy" "coupon" 0 false`})
	noticesHave(t, l.sink, `for "_id", "coupon", so`)
	l.deliver(Lines(`{"id":2,"_id":0,"coupon":"y"}`)...)
	noticesHave(t, l.sink, `for "_id", "coupon", so`)
	l.alterWarns([]string{"ALTER TABLE old_lossy ADD COLUMN coupon text"}, `for "_id", so`)
}

func (c oldNoteCases) oldSpellings(t *testing.T) {
	l := c.leaders(t, growing("old_split"), ofJSON())
	l.deliver(Lines(`{"u":1,"U":2}`)...)
	l.upgrade(oldNote{6439939120173965536, `warning spelling 0faa6116d80fe432 "old_split" "U_" "stores the field \"u\" in column \"u\", ` +
		`and the differently spelled field \"U\" in column \"U_\". If they are the same field, add { name = \"u\" } to mapping.columns, ` +
		`copy the values of \"U_\" into \"u\", and drop \"U_\". If they are different fields, set separateSpellings = [\"u\"]"`})
	codesAre(t, l.sink, notice.FieldSpellings)
	l.deliver(Lines(`{"U":2}`)...)
	codesAre(t, l.sink, notice.FieldSpellings)
	l.deliver(Lines(`{"u":1,"U":2}`)...)
	l.restartWarns()
}

// oldDiverted replaces the note's time of expiry, which is its last number.
func (c oldNoteCases) oldDiverted(t *testing.T) {
	const note = `warning diverted e3b0c44298fc1c14 "old_locked" "coupon" "has values of column \"coupon\" in \"_rest\", because another transaction ` +
		`held a lock on the table when the sink had to change that column. The sink makes the change once the lock is released. After that, ` +
		"`forebay sinks rewind pages --to 2023-11-14T22:13:00Z --apply` moves the values into the column\" 2 1700000000002 "
	l := c.leaders(t, growing("old_locked"), withRest())
	l.deliver(Lines(`{"id":1}`)...)
	l.deliver(Lines(`{"id":2}`)...)
	l.upgrade(oldNote{5207692087206751262, note + "1700000000003"})
	codesAre(t, l.sink)
	c.DB.Exec(t, "DELETE FROM forebay_ledger WHERE seq = 5207692087206751262")
	l.upgrade(oldNote{5207692087206751262, note + "9000000000000"})
	codesAre(t, l.sink, notice.ValuesDiverted)
	l.rewind(2)
	l.restartWarns()
}
