package clickhouse

import (
	"testing"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/bulk/bulktest"
)

func (d *database) plan(t *testing.T) {
	s := d.growing(t, "n UInt8")
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, `{"n":1,"amount":1}`), nil)
	const value = `{"n":2,"amount":1.5,"note":"x"}`
	bulktest.Equal(t, "plan", bulktest.Plan(t, s, fields(), value), []preflight.TablePlan{{
		Name: s.Table, Exists: true,
		Added:   []preflight.ColumnPlan{{Name: "note", Type: "Nullable(String)"}},
		Widened: []preflight.ColumnPlan{{Name: "amount", Type: "Nullable(Decimal(76, 30))"}},
	}})
	d.hasColumns(t, s, "n UInt8", "amount Nullable(Int64)")

	s.AddColumns = false
	bulktest.Equal(t, "plan without addColumns", bulktest.Plan(t, s, fields(), value), []preflight.TablePlan{{Name: s.Table, Exists: true, Unstored: []string{"note"}}})
}
