package sqlsink

import (
	"context"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// tableCounts counts the records of a pass by table, if an expression names the tables. A record counts
// as written until the pass has ended, because the database may still refuse it.
type tableCounts struct {
	tables    []*record.TableCount
	refusedIn map[record.RecordID]*record.TableCount
}

func (c *tableCounts) addTable(name string) *record.TableCount {
	count := &record.TableCount{Table: name}
	c.tables = append(c.tables, count)
	return count
}

// countRecord counts a record by the rows that it has added to a chunk. count may be nil.
func countRecord(count *record.TableCount, added []Row) {
	if count != nil && len(added) > 0 {
		count.Written++
		sqlmodel.InfoOf(&added[len(added)-1]).Count = count
	}
}

// noteRefusal remembers the table of a refused record, given the record's last row.
func (c *tableCounts) noteRefusal(row *Row) {
	if info := sqlmodel.InfoOf(row); info.Count != nil {
		if c.refusedIn == nil {
			c.refusedIn = map[record.RecordID]*record.TableCount{}
		}
		c.refusedIn[info.ID] = info.Count
	}
}

// report must be called once, with the final refusals of the pass.
func (c *tableCounts) report(ctx context.Context, refusals []sinks.Refusal) {
	for _, r := range refusals {
		if count := c.refusedIn[r.RecordID]; count != nil {
			count.Written--
			count.Refused++
		}
	}
	counts := make([]record.TableCount, len(c.tables))
	for i, count := range c.tables {
		counts[i] = *count
	}
	record.NoteTables(ctx, counts)
}
