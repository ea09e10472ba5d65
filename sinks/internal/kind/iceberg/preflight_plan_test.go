package iceberg

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/kind/iceberg/datafile"
)

func setPlan(t *testing.T, plain *lake) {
	l := newSetLake(plain, datafile.Insert)
	l.write(l.openSet(at(0, 1)), 1, `ab {"id":1}`)
	before := l.topic("ab").metadata()

	var plan preflight.SinkPlan
	sample := preflight.Sample{Records: topicRecords(1, `ab {"id":2,"note":"x"}`, `a_b {"id":3}`)}
	check(t, l.set().Plan(t.Context(), sample, &plan))
	want := []preflight.TablePlan{
		{Name: l.prefix + "a_b", Similar: l.prefix + "ab", Added: []preflight.ColumnPlan{
			{Name: "id", Type: "long"}, {Name: "_topic", Type: "string"}, {Name: "_kafka_partition", Type: "int"}, {Name: "_offset", Type: "long"},
		}},
		{Name: l.prefix + "ab", Exists: true, Added: []preflight.ColumnPlan{{Name: "note", Type: "string"}}},
	}
	if diff := cmp.Diff(want, plan.Tables); diff != "" {
		t.Error(diff)
	}
	if !l.lacksTable("a_b") || l.topic("ab").metadata().LastUpdatedMS != before.LastUpdatedMS {
		t.Error("the plan has changed the catalog")
	}
}
