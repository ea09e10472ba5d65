package iceberg

import (
	"fmt"
	"testing"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func TestSoftDeleteOnAnExistingTable(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.mapping.Rest, l.settings.Absent, l.settings.AddColumns = "_rest", "keep", false
	s := l.open(at(0, 1))
	l.send(s, `{"id":1,"a":"a"}`, `{"id":2,"a":"b"}`)
	l.send(s, `{"id":1,"x":7}`)
	check(t, s.Close())
	refuses := func(next uint64, want string) {
		t.Helper()
		s := l.sink()
		err := s.Open(t.Context(), at(0, next))
		if err == nil {
			err = s.Deliver(t.Context(), keyedBatch(s, "1|"), sinktest.Accept)
		}
		says(t, err, want)
		check(t, s.Close())
	}
	l.settings.SoftDelete = "a"
	refuses(3, "choose a boolean column")
	l.settings.SoftDelete = "deleted"
	refuses(3, `softDelete column "deleted" does not exist`)

	l.settings.AddColumns = true
	s = l.open(at(0, 3))
	l.send(s, "1|", "9|")
	l.hasLines("id,a,_rest,deleted", `1,a,{"x":7},true 2,b,-,-`)
	l.send(s, `{"id":1,"deleted":"own"}`, `{"id":3,"a":"c"}`, "3|")
	l.hasLines("id,a,deleted_,deleted", "1,a,own,false 2,b,-,- 3,c,-,true")

	trial, err := s.Trial(t.Context())
	check(t, err)
	defer trial.Close()
	var outcome readback.Outcome
	check(t, trial.Try(t.Context(), &sinks.Record{Key: []byte("1")}, &outcome))
	if w := outcome.Writes; len(w) != 1 || w[0].Flags != readback.SoftDeletes {
		t.Errorf("a rewind sees %+v", outcome)
	}
	check(t, s.Close())
	l.settings.SoftDelete = ""
	refuses(5, "marks soft-deleted rows")
}

func TestSoftDeleteRefusesAFieldThatItWouldHide(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.settings.SoftDelete, l.settings.AddColumns = "deleted", false
	s := l.open(at(0, 1))
	l.send(s, `{"id":1}`)
	says(t, fmt.Errorf("%s", l.send(s, `{"id":2,"deleted":true}`)), "same name as the softDelete column")
	l.hasLines("id,deleted", "1,false")
}

func TestSoftDeleteIsOrderedByTheSource(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.takeEvents()
	l.mapping.Columns = []sinks.Column{{Name: "lsn", Value: "source.lsn + 0", Type: "int"}}
	l.settings.SoftDelete, l.settings.Version = "deleted", "lsn"
	event := func(op string, id, lsn int) string {
		return fmt.Sprintf(`{"id":%d}|{"before":null,"after":{"id":%[1]d,"a":"v%d"},"source":{"lsn":%[2]d},"op":%q}`, id, lsn, op)
	}
	s := l.open(at(0, 1))
	l.send(s, event("c", 1, 10), event("c", 2, 20))
	if refused := l.send(s, event("d", 1, 12), `{"id":1}|`, event("u", 1, 11), event("d", 2, 19), `{"id":2}|`); refused != nil {
		t.Fatal(refused)
	}
	l.hasLines("id,a,lsn,deleted", "1,v10,12,true 2,v20,20,false")
}
