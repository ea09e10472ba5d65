package iceberg

import "forebay/internal/record"

// tableCounts counts the records of each table. It must be called after [routing.allRefusals].
func (d *delivery) tableCounts() []record.TableCount {
	counts := make([]record.TableCount, len(d.routing.portions))
	for i, p := range d.routing.portions {
		counts[i] = record.TableCount{Table: d.settings.tableName(p.name), Refused: p.unfitRecords}
		if p.unfit == nil {
			counts[i].Refused = int64(len(p.refusals))
			counts[i].Written = max(p.records-p.tally.LeftOut()-counts[i].Refused, 0)
		}
	}
	return counts
}
