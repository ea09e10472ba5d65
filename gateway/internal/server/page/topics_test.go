package page_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
)

func TestTopicsAreSortedFilteredAndPaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		n.Change = func(s *api.Status) {
			for i := range int64(199) {
				p := api.Partition{Topic: fmt.Sprintf("t%03d", i), End: i, State: "consuming"}
				if i == 77 {
					p.State = "outOfRange"
				}
				s.Lanes[i%3].Partitions = append(s.Lanes[i%3].Partitions, p)
			}
		}
		p := running(t, n)
		for q, want := range map[api.RowQuery]string{
			{}:                         "50 of 200 from t077",
			{Skip: 1}:                  "50 of 200 from clicks",
			{Sort: "-lag"}:             "50 of 200 from t198",
			{Sort: "-rate"}:            "50 of 200 from clicks",
			{Sort: "topic", Skip: 190}: "10 of 200 from t189",
			{Match: "T19 file"}:        "9 of 9 from t190",
			{Topic: "t01"}:             "0 of 0",
			{Sink: "other"}:            "0 of 0",
			{Skip: 999}:                "0 of 200",
		} {
			rows, err := p.Topics(t.Context(), q)
			got := fmt.Sprintf("%d of %d", len(rows.Rows), rows.Matching)
			if len(rows.Rows) > 0 {
				got += " from " + rows.Rows[0].Topic
			}
			if err != nil || got != want {
				t.Errorf("%+v gives %s, want %s: %v", q, got, want, err)
			}
		}
		if _, err := p.Topics(t.Context(), api.RowQuery{Sort: "colour"}); !errors.Is(err, api.ErrInvalid) {
			t.Errorf("an unknown column: %v", err)
		}
		rows, err := p.Partitions(t.Context(), api.RowQuery{Topic: "clicks", Sort: "-lag"})
		if err != nil || rows.Matching != 6 || rows.Rows[0].Lag != 5 {
			t.Errorf("the partitions of one topic, by lag: %+v, %v", rows, err)
		}
	})
}
