package page

import (
	"cmp"
	"context"
	"slices"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// tableRows bounds the rows of a response.
const tableRows = 50

// LaneTables is what a lane's leader has counted for its sinks with several tables.
type LaneTables struct {
	// Tables has the tables of each such sink, and Since the time at which the leader started each sink.
	Tables map[string][]record.TableCount
	Since  map[string]time.Time
}

// tableList has the tables of all lanes, beginning with those that have refused records. It never changes.
type tableList struct {
	rows []api.TableRow
	// since is the latest start of each sink in any lane.
	since        map[string]time.Time
	missingLanes []uint32
}

func listTables(lanes []*LaneTables) tableList {
	type key struct{ sink, table string }
	sums, list := map[key]record.TableCount{}, tableList{since: map[string]time.Time{}}
	for k, lane := range lanes {
		if lane == nil {
			list.missingLanes = append(list.missingLanes, uint32(k))
			continue
		}
		for sink, since := range lane.Since {
			list.since[sink] = later(list.since[sink], since)
		}
		for sink, tables := range lane.Tables {
			for _, c := range tables {
				sum := sums[key{sink, c.Table}]
				sums[key{sink, c.Table}] = record.TableCount{Written: sum.Written + c.Written, Refused: sum.Refused + c.Refused, CutAt: max(sum.CutAt, c.CutAt)}
			}
		}
	}
	for k, sum := range sums {
		if sum.Written == 0 { // the name may be no more than a value from a refused record
			k.table = record.Private(k.table)
		}
		list.rows = append(list.rows, api.TableRow{Sink: k.sink, Table: k.table, Written: sum.Written, Refused: sum.Refused, LastRecord: *instant(sum.CutAt)})
	}
	slices.SortFunc(list.rows, func(a, b api.TableRow) int {
		return cmp.Or(cmp.Compare(min(b.Refused, 1), min(a.Refused, 1)), cmp.Compare(a.Sink, b.Sink), cmp.Compare(a.Table, b.Table))
	})
	return list
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

var tableOrders = orders[api.TableRow]{
	"sink":       func(a, b api.TableRow) int { return cmp.Compare(a.Sink, b.Sink) },
	"table":      func(a, b api.TableRow) int { return cmp.Compare(a.Table, b.Table) },
	"written":    func(a, b api.TableRow) int { return cmp.Compare(a.Written, b.Written) },
	"refused":    func(a, b api.TableRow) int { return cmp.Compare(a.Refused, b.Refused) },
	"lastRecord": func(a, b api.TableRow) int { return a.LastRecord.Compare(b.LastRecord) },
}

// Tables implements [admin.WebPage].
func (p *Page) Tables(ctx context.Context, q api.RowQuery) (api.TableRows, error) {
	s, err := p.await(ctx, 0)
	if err != nil {
		return api.TableRows{}, err
	}
	list, since := s.tables(), time.Time{}
	found := matching(list.rows, func(row *api.TableRow) bool {
		if q.Sink != "" && q.Sink != row.Sink {
			return false
		}
		since = later(since, list.since[row.Sink])
		return hasWords(row.Sink+" "+record.Redact(row.Table), q.Match)
	})
	rows, err := tableOrders.page(found, q, tableRows)
	return api.TableRows{Rows: rows, Matching: len(found), Since: since.UTC(), MissingLanes: list.missingLanes}, err
}
