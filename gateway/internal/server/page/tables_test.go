package page_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/server/page"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/record"
)

func TestTwoHundredTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		began := time.Now().UTC()
		laneOf := func(k int64) *page.LaneTables {
			tables := map[string][]record.TableCount{"other": {{Table: "t000", Written: 9}}}
			for i := range int64(200) {
				tables["shop"] = append(tables["shop"], record.TableCount{Table: fmt.Sprintf("t%03d", i), Written: i, CutAt: 1000 * k})
			}
			tables["shop"][70].Refused = k
			return &page.LaneTables{Tables: tables, Since: map[string]time.Time{"shop": began.Add(time.Duration(k) * time.Hour)}}
		}
		var asked atomic.Int64
		n.LaneTables = func() []*page.LaneTables {
			asked.Add(1)
			return []*page.LaneTables{laneOf(2), nil, laneOf(1)}
		}
		p := running(t, n)
		row := func(i, refused int64) api.TableRow {
			return api.TableRow{Sink: "shop", Table: fmt.Sprintf("t%03d", i), Written: 2 * i, Refused: refused, LastRecord: time.Unix(2, 0).UTC()}
		}
		for _, c := range []struct {
			query          api.RowQuery
			first          api.TableRow
			rows, matching int
		}{
			{api.RowQuery{}, row(70, 3), 50, 201},
			{api.RowQuery{Sink: "shop", Sort: "-written"}, row(199, 0), 50, 200},
			{api.RowQuery{Sink: "shop", Sort: "table", Skip: 190}, row(191, 0), 10, 200},
			{api.RowQuery{Match: "T04 shop"}, row(40, 0), 10, 10},
		} {
			got, err := p.Tables(t.Context(), c.query)
			if err != nil || len(got.Rows) != c.rows {
				t.Fatalf("%+v: %d rows, want %d: %v", c.query, len(got.Rows), c.rows, err)
			}
			got.Rows = got.Rows[:1]
			want := api.TableRows{Rows: []api.TableRow{c.first}, Matching: c.matching, Since: began.Add(2 * time.Hour), MissingLanes: []uint32{1}}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%+v: %s", c.query, diff)
			}
		}
		pass(time.Minute)
		if got := asked.Load(); got != 1 {
			t.Errorf("the leaders were asked %d times, want once for the sample that had requests", got)
		}
	})
}

func TestANameThatOnlyRefusedRecordsHaveProducedIsPrivate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		n.LaneTables = func() []*page.LaneTables {
			return []*page.LaneTables{{Tables: map[string][]record.TableCount{"shop": {{Table: "of_ann", Refused: 1, CutAt: 1}}}}}
		}
		p := running(t, n)
		if all, err := p.Tables(t.Context(), api.RowQuery{}); err != nil || record.Redact(all.Rows[0].Table) != record.Redacted {
			t.Errorf("a reader would see %+v: %v", all.Rows, err)
		}
		if found, err := p.Tables(t.Context(), api.RowQuery{Match: "ann"}); err != nil || found.Matching > 0 {
			t.Errorf("a filter reveals the name: %+v, %v", found, err)
		}
	})
}
