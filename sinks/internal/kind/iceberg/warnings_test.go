package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile"
)

// failOver opens the lane in a new sink with the current settings, in the next term.
func (l *lake) failOver(old *Sink) *Sink {
	l.t.Helper()
	id := at(old.lane.id.Lane, old.lane.held)
	id.Term = old.lane.id.Term + 1
	return l.open(id)
}

func (l *lake) savesNoWarnings() {
	l.t.Helper()
	for key, value := range l.metadata().Properties {
		if strings.HasPrefix(key, "forebay.warnings") {
			l.t.Errorf("the table still has the property %s = %s", key, value)
		}
	}
}

func TestTheWarningOfResetsOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	l.send(s, `{"id":1,"v":1,"a":"o"}`)
	s = l.failOver(s)
	mentions(t, s.Notices(), `their fields: ["b"]`)
	l.send(s, `{"id":1,"v":1,"b":"o"}`)
	s = l.failOver(s)
	mentions(t, s.Notices(), `their fields: ["a" "b"]`)

	l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
		fields = slices.DeleteFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "a" })
		fields[slices.IndexFunc(fields, func(f iceberg.NestedField) bool { return f.Name == "b" })].Name = "renamed"
		return fields
	})
	check(t, s.Watch(t.Context()))
	mentions(t, s.Notices(), `their fields: ["renamed"]`)

	l.settings.Absent = datafile.Keep
	s = l.failOver(s)
	mentions(t, s.Notices(), "")
	l.send(s)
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
			mentions(t, s.Notices(), "a different key than its events")

			fix(l.settings)
			s = l.failOver(s)
			mentions(t, s.Notices(), "")
			l.send(s)
			l.savesNoWarnings()
		})
	}
}
