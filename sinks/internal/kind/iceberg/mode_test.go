package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/sinktest"
)

// appendFirst delivers a lane's first batch in the mode of version 0.4.
func (l *lake) appendFirst(lane uint32, lines ...string) *Sink {
	upserts := l.settings.ModeKeys
	l.settings.ModeKeys = datafile.ModeKeys{}
	s := l.open(at(lane, 1))
	l.settings.ModeKeys = upserts
	l.send(s, lines...)
	return s
}

func (l *lake) hasOwnerFormat(want int) {
	l.t.Helper()
	if v, err := l.other.load(l.t.Context()); err != nil || v.Owner.Format != want {
		l.t.Fatalf("got %+v and %v, want the owner's format %d", v, err, want)
	}
}

func TestSwitchOfMode(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	old := l.appendFirst(1, `{"id":1,"a":"a"}`, `{"id":2,"a":"b"}`)
	s := l.open(at(0, 1))
	l.hasOwnerFormat(state.UpsertFormat)
	l.send(s, `{"id":1,"a":"c"}`)
	l.hasLines("id,a", "1,c 2,b")

	says(t, old.Deliver(t.Context(), keyedBatch(old, `{"id":1}`), sinktest.Accept), "unset the table property forebay.key")
	check(t, old.Close())
	says(t, old.Open(t.Context(), at(1, 2)), "unset the table property forebay.key")
	var results []string
	old.Preflight(t.Context(), preflight.Request{}, func(r preflight.Result) { results = append(results, r.Message) })
	mentions(t, results, "unset the table property forebay.key")
	if slices.Contains(results, "exists and is compatible with the sink") {
		t.Errorf("the results contradict each other: %q", results)
	}

	key := l.metadata().Properties[state.KeyProperty]
	l.update(catalog.SetProperties(map[string]string{state.KeyProperty: ""}))
	l.appendFirst(2, `{"id":1,"a":"d"}`)
	says(t, s.Deliver(t.Context(), keyedBatch(s, "2|"), sinktest.Accept), "several rows for one key")

	// It now looks as if another program had added the row.
	l.update(catalog.SetProperties(map[string]string{state.KeyProperty: key}))
	l.send(s, `{"id":1,"a":"e"}`)
	l.hasLines("id,a", "1,e 2,b")
	notifies(t, s, "other keys may still have duplicates")
}

func TestUpsertRefusesAHistory(t *testing.T) {
	t.Parallel()
	for _, second := range []string{changeEvent("u", 1, "c", "d"), changeEvent("d", 2, "", "")} {
		l := keyedLake(t)
		l.takeEvents()
		l.appendFirst(0, changeEvent("c", 1, "a", "b"), second)
		says(t, l.sink().Open(t.Context(), at(0, 2)), "no identifier fields; set key")
		l.settings.Key = []string{"id"}
		says(t, l.sink().Open(t.Context(), at(0, 2)), "upsert into a new table")
		l.hasOwnerFormat(state.MarksFormat)
	}
}

func TestUpsertRefusesFilesThatItCannotChange(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, first := l.tenKeys()
	rollBack := l.checkpoint()
	l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentEqDeletes, first, 1).EqualityFieldIDs([]int{1}).Build())
	says(t, s.Deliver(t.Context(), keyedBatch(s, "1|"), sinktest.Accept), "equality deletes")
	rollBack()
	orc, err := iceberg.NewDataFileBuilder(*l.metadata().Spec(), iceberg.EntryContentData, first.FilePath()+".orc", iceberg.OrcFile, nil, nil, nil, 1, 1)
	check(t, err)
	l.addFile(iceberg.ManifestContentData, orc.Build())
	says(t, s.Deliver(t.Context(), keyedBatch(s, "1|"), sinktest.Accept), "a format other than Parquet")
}

func TestNewTableNeedsAKey(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{"": "cannot create the table without a key", "other": `a value for "other"`, "f": "cannot be part of a key"} {
		l := keyedLake(t)
		l.settings.Key = strings.Fields(key)
		s := l.open(at(0, 1))
		says(t, s.Deliver(t.Context(), keyedBatch(s, `{"id":1,"f":1e300}`), sinktest.Accept), want)
	}
}

func TestUpsertSettings(t *testing.T) {
	t.Parallel()
	rewrite := func(keep time.Duration, stated bool) func(*Settings) {
		return func(s *Settings) {
			s.Deletes, s.KeepSnapshots = ByRewrite, sinks.Duration(keep)
			s.SetGatherTime(sinks.Duration(time.Minute), stated)
		}
	}
	for _, c := range []struct {
		change func(*Settings)
		want   string
	}{
		{func(s *Settings) { s.Mode = "" }, `key: requires mode = "upsert"`},
		{func(s *Settings) { s.Deletes = "equality" }, "deletes: "},
		{func(s *Settings) { s.Absent = "null" }, "absent: "},
		{rewrite(0, true), "requires the sink's gather.time and keepSnapshots"},
		{rewrite(time.Hour, false), "requires the sink's gather.time and keepSnapshots"},
		{rewrite(24*time.Hour, true), "1440 times the table's size"},
	} {
		l := keyedLake(t)
		c.change(l.settings)
		var said []string
		l.settings.Validate(sinks.Setup{Mapping: *l.mapping}, func(key, text string, args ...any) {
			said = append(said, key+": "+fmt.Sprintf(text, args...))
		})
		if said == nil {
			said = l.sink().Warnings()
		}
		says(t, fmt.Errorf("%s", said), c.want)
	}
}

func TestUpsertPreview(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.takeEvents()
	s := l.open(at(0, 1))
	preview, err := s.Preview(t.Context())
	check(t, err)
	var shown []byte
	b := keyedBatch(s, changeEvent("d", 1, "", ""), changeEvent("u", 2, "a", toasted))
	check(t, b.Read(t.Context(), func(rec *sinks.Record) (refused error) {
		shown, _, refused, err = preview.Append(t.Context(), shown, rec)
		check(t, err)
		return refused
	}))
	says(t, fmt.Errorf("%s", shown), "delete id=1\nid=2 a=")
}
