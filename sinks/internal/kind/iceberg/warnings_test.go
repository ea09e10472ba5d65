package iceberg

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/mapping"
)

// failOver opens the lane in a new sink with the current settings and the saved notices, in the next term.
func (l *lake) failOver(old *Sink) *Sink {
	l.t.Helper()
	id := at(old.lane.id.Lane, old.lane.held)
	id.Term = old.lane.id.Term + 1
	s := l.sink()
	s.NoticeSet().Restore(old.NoticeSet().Save())
	check(l.t, s.Open(l.t.Context(), id))
	return s
}

func (l *lake) savesNoWarnings() {
	l.t.Helper()
	for key, value := range l.metadata().Properties {
		if strings.HasPrefix(key, "forebay.warnings") {
			l.t.Errorf("the table has the property %s = %s", key, value)
		}
	}
}

func TestTheWarningOfResetsOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	l.send(s, `{"id":1,"v":1,"a":"o"}`)
	s = l.failOver(s)
	mentions(t, noticesOf(s), `their fields: "b"`)
	l.send(s, `{"id":1,"v":1,"b":"o"}`)
	s = l.failOver(s)
	mentions(t, noticesOf(s), `their fields: "a", "b"`)

	l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
		fields = slices.DeleteFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "a" })
		fields[slices.IndexFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "b" })].Name = "renamed"
		return fields
	})
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), `their fields: "renamed"`)

	l.settings.Absent = datafile.Keep
	s = l.failOver(s)
	mentions(t, noticesOf(s), "")
	l.savesNoWarnings()
}

func TestTheWarningOfAnotherKeyOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	for name, fix := range map[string]func(*Settings){
		"key":            func(s *Settings) { s.Key = []string{"id"} },
		"ignoreEventKey": func(s *Settings) { s.IgnoreEventKey = true },
	} {
		t.Run(name, func(t *testing.T) {
			l := keyedLake(t)
			l.takeEvents()
			l.settings.Key = []string{"a"}
			s := l.open(at(0, 1))
			l.send(s, changeEvent("c", 1, "a", "b"))
			_, withoutKey, _ := strings.Cut(changeEvent("c", 2, "c", "d"), "|")
			if refused := l.send(s, fmt.Sprintf(`{"a":"c"}|%s`, withoutKey)); refused != nil {
				t.Fatalf("refused %q", refused)
			}
			s = l.failOver(s)
			mentions(t, noticesOf(s), "a different key than its events")

			fix(l.settings)
			s = l.failOver(s)
			mentions(t, noticesOf(s), "")
			l.savesNoWarnings()
		})
	}
}

// lastingAre compares the code and the subject of each lasting notice, with prefix removed from its table.
func lastingAre(t *testing.T, s notice.Reporter, prefix string, want ...string) {
	t.Helper()
	var got []string
	for _, n := range s.NoticeSet().Lasting() {
		subject := strings.Fields(strings.TrimPrefix(n.Subject.Table, prefix) + " " + n.Subject.Column + " " + n.Subject.Field)
		got = append(got, strings.Join(append([]string{string(n.Code)}, subject...), " "))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the lasting notices are %q, want %q", got, want)
	}
}

// addColumn adds a string column as another program would.
func (l *lake) addColumn(name string) {
	m := l.metadata()
	fields := append(m.Schema().Fields(), iceberg.NestedField{ID: m.LastColumnID + 1, Name: name, Type: iceberg.StringType{}})
	l.update(catalog.SetSchema(iceberg.NewSchemaWithIdentifiers(len(m.Schemas), m.Schema().IdentifierFieldIDs, fields...), m.LastColumnID+1)...)
}

// savedBy06 is what version 0.6 stored for the columns c, id, a and b, with the key a, after an update without b.
const savedBy06 = `{"resets":["4"],"otherKey":["3"]}`

func TestTheWarningsOfVersion06AreImportedOnce(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.takeEvents()
	l.mapping.Columns = []sinks.Column{{Name: "c", Value: "row?.c"}}
	l.settings.Types["c"], l.settings.Key = "string", []string{"a"}
	s := l.open(at(0, 1))
	l.send(s, changeEvent("c", 1, "a", "b"))
	s.NoticeSet().End(func(notice.Lasting) bool { return true })
	l.update(catalog.SetProperties(map[string]string{"forebay.warnings.0": savedBy06, "forebay.warnings.1": "{"}))
	lastingAre(t, l.open(at(1, 1)), "")

	s = l.failOver(s)
	lastingAre(t, s, l.settings.Table, "keyMismatch", "columnsReset b")
	imported := s.NoticeSet().Revision()
	l.send(s, `{"id":1}|{"before":null,"after":{"id":1,"a":"a"},"source":{},"op":"u"}`)
	if s.NoticeSet().Revision() != imported {
		t.Errorf("the same problems have changed the imported notices to %q", noticesOf(s))
	}

	s.NoticeSet().End(func(notice.Lasting) bool { return true })
	lastingAre(t, l.failOver(s), "")
	if got := l.metadata().Properties["forebay.warnings.0"]; got != savedBy06 {
		t.Errorf("the property has become %q", got)
	}
}

func unstoredFields(t *testing.T, l *lake) {
	l.mapping = &mapping.Config{Fields: "json", Columns: []sinks.Column{{Name: "city", Value: "json(value)?.address?.city", Type: "string"}}}
	s, table := l.open(at(0, 1)), l.settings.Table
	l.send(s, `{"id":"1"}`)
	l.send(s, `{"id":"2","_id":"x","a":"x","b":"x","none":null,"address":{"city":"x"}}`, `{"ofRefused":"x"}`)
	s = l.failOver(s)
	lastingAre(t, s, table, "unstoredField a", "unstoredField b", "unstoredField id _id")
	mentions(t, noticesOf(s), "set addColumns = false")

	l.addColumn("A")
	check(t, s.Watch(t.Context()))
	lastingAre(t, s, table, "unstoredField b", "unstoredField id _id")
	l.addColumn("_id")
	s = l.failOver(s)
	lastingAre(t, s, table, "unstoredField b")

	l.settings.AddColumnsStated = true
	intended := l.failOver(s)
	l.send(intended, `{"id":"3","b":"x"}`)
	lastingAre(t, intended, table)

	l.settings.AddColumns = true
	intended.NoticeSet().Restore(s.NoticeSet().Save())
	s = l.failOver(intended)
	lastingAre(t, s, table)
	long := strings.Repeat("n", 300)
	l.send(s, `{"id":"4","b":"x","`+long+`":"x"}`)
	s = l.failOver(s)
	lastingAre(t, s, table, "unstoredField "+long)
	mentions(t, noticesOf(s), "Set rest")

	l.mapping.Rest = "_rest"
	lastingAre(t, l.failOver(s), table)
}

func unstoredFieldsOfUpserts(t *testing.T, l *lake) {
	l.settings.ModeKeys = datafile.ModeKeys{Mode: datafile.Upsert, Key: []string{"id"}, Absent: datafile.Keep}
	unstoredFields(t, l)
}

func TestAValueThatLosesToAColumnsNewNameIsUnstored(t *testing.T) {
	t.Parallel()
	for _, mode := range []datafile.ModeKeys{{}, {Mode: datafile.Upsert, Key: []string{"id"}, Absent: datafile.Keep}} {
		l := keyedLake(t)
		l.mapping, l.settings.ModeKeys, l.settings.AddColumns = &mapping.Config{Fields: "json"}, mode, true
		s := l.open(at(0, 1))
		l.send(s, `{"id":1,"old":"x"}`)
		l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
			fields[slices.IndexFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "old" })].Name = "new"
			return fields
		})
		l.send(s, `{"id":2,"old":"x"}`, `{"id":3,"old":"x","new":"x"}`, `{"id":4,"new":"x","old":null}`)
		lastingAre(t, s, l.settings.Table)
		l.send(s, `{"id":5,"old":"lost","new":"x"}`)
		s = l.failOver(s)
		lastingAre(t, s, l.settings.Table, "unstoredField new old")
		l.addColumn("old")
		lastingAre(t, l.failOver(s), l.settings.Table)
	}
}

func TestDebeziumsMetadataIsNotAnUnstoredField(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.takeEvents()
	l.mapping.Unwrap, l.settings.AddColumns = "debezium-flat", false
	s := l.open(at(0, 1))
	l.send(s, `{"id":1}|{"id":1,"a":"x","b":"x"}`)
	l.send(s, `{"id":1}|{"id":1,"a":"x","b":"x","c":"x","d":"`+toasted+`","__deleted":"false","__op":"u","__lsn":7,"__v":1}`)
	lastingAre(t, s, l.settings.Table, "unstoredField __v", "unstoredField c")
}

func TestNoticesEndWithTheirTable(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	l.send(s, `{"id":1,"v":1,"a":"o"}`)
	saved := s.NoticeSet().Save()
	for _, replace := range []func(){func() { l.takeAway() }, func() { l.settings.Table += "_other" }} {
		replace()
		s = l.sink()
		check(t, s.Open(t.Context(), at(0, 1)))
		l.send(s, `{"id":1,"v":1,"a":"o","b":"o"}`)
		s.NoticeSet().Restore(saved)
		lastingAre(t, l.failOver(s), "")
	}
}

func TestDuplicateKeysAreReportedUntilTheKeyChanges(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	upserts, key := l.settings.ModeKeys, l.metadata().Properties[state.KeyProperty]
	l.update(catalog.RemoveProperties(state.KeyProperty))
	l.settings.ModeKeys = datafile.ModeKeys{}
	l.send(l.open(at(1, 1)), `{"id":1,"v":2}`)
	l.update(catalog.SetProperties(map[string]string{state.KeyProperty: key}))
	l.settings.ModeKeys = upserts

	l.send(s, `{"id":1,"v":3,"a":"o","b":"o"}`)
	s = l.failOver(s)
	lastingAre(t, s, l.settings.Table, "duplicateKeys")
	l.settings.Key = []string{"id", "v"}
	lastingAre(t, l.failOver(s), "")
}

// countingLoads counts how often any table is loaded.
type countingLoads struct {
	client
	loads *atomic.Int64
}

func (c countingLoads) LoadHeads(ctx context.Context) (*catalog.Metadata, error) {
	c.loads.Add(1)
	return c.client.LoadHeads(ctx)
}

func setReviewsIdleTables(t *testing.T, plain *lake) {
	l := newSetLake(plain, datafile.Upsert)
	l.settings.AddColumns = false
	var lines []string
	for topic := range strings.FieldsSeq("a b c d e f g h i j x y z") {
		lines = append(lines, topic+` {"id":1,"v":"o"}`)
	}
	old := l.openSet(at(0, 1))
	l.write(old, 1, lines...)
	l.write(old, 2, `x {"id":1,"v":"o","new":"o"}`, `y {"id":1,"v":"o","new":"o"}`, `z {"id":1}`)
	for _, m := range old.members {
		m.usedAt = time.Time{}
	}
	old.dropIdleMembers()
	if len(old.members) > 0 {
		t.Errorf("%d idle members remain", len(old.members))
	}
	lastingAre(t, old, l.prefix, "unstoredField x new", "unstoredField y new", "columnsReset z v")

	l.topic("x").addColumn("new")
	l.topic("a").update(catalog.SetProperties(map[string]string{"forebay.warnings.0": `{"resets":["2"]}`}))
	s := l.set()
	s.NoticeSet().Restore(old.NoticeSet().Save())
	s.NoticeSet().Raise(notice.Lasting{Notice: notice.Unstored("db.unlisted", "new", "")})
	var loads atomic.Int64
	eachTableOf(s, func(t *table) { t.catalog = countingLoads{t.catalog, &loads} })
	check(t, s.Open(t.Context(), inTerm(2, 3)))
	lastingAre(t, s, l.prefix, "unstoredField y new", "columnsReset z v")

	l.topic("y").addColumn("new")
	l.topic("z").takeAway()
	loads.Store(0)
	check(t, s.Watch(t.Context()))
	lastingAre(t, s, l.prefix, "columnsReset a v")
	if got, want := loads.Load(), int64(1+2+tablesPerWatch); got != want || len(s.members) > 0 {
		t.Errorf("Watch has loaded %d tables, want %d, and has kept %d members", got, want, len(s.members))
	}
}
