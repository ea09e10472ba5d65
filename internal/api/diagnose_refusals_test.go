package api_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
	"forebay/internal/notice"
)

func TestRefusedRecordsAreAProblemWhereRowsAreWrong(t *testing.T) {
	early, late := time.Date(2027, 1, 2, 3, 4, 5, 6e6, time.UTC), time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC)
	parked := func(keyed api.Keying, since *time.Time) api.Sink {
		return api.Sink{Parked: 9, ParkedNow: &api.SinkParked{Records: 2, Since: since, Keyed: keyed}}
	}
	upsert := parked(api.KeyedUpsert, &late)
	refusing := upsert
	refusing.Refusing = &api.SinkRefusing{Records: 20, Refused: 20, Reason: "no"}
	acknowledged := refusing
	acknowledged.Acknowledge = []notice.Code{notice.SinkRefusing}
	for name, c := range map[string]struct {
		lanes []api.Sink
		code  notice.Code
		words []string
		notes []string
	}{
		"records that are no longer parked": {lanes: []api.Sink{{Parked: 9}}},
		"a sink that appends": {
			lanes: []api.Sink{parked("", &late), parked("", nil)}, notes: []string{"sink db: 4 parked records (see `forebay parked list`)"},
		},
		"an upsert": {
			lanes: []api.Sink{upsert, parked(api.KeyedUpsert, &early), upsert},
			code:  notice.SinkParked, words: []string{"6 parked records,", "`forebay sinks rewind db --to 2027-01-02T03:04:05.006Z --with-refused`"},
		},
		"an upsert that one lane cannot rewind": {
			lanes: []api.Sink{parked(api.KeyedUpsert, nil), upsert},
			code:  notice.SinkParked, words: []string{"in lanes 0, 1", "`forebay sinks backfill db --from oldest --with-refused`"},
		},
		"totals": {
			lanes: []api.Sink{parked(api.KeyedAccumulate, &late)}, code: notice.SinkParked, words: []string{"`forebay parked redrive --all --sink db`"},
		},
		"an upsert that refuses most records": {
			lanes: []api.Sink{refusing, upsert}, code: notice.SinkRefusing, words: []string{"`forebay sinks rewind db --to 2027-01-03T00:00:00Z --with-refused`"},
		},
		"an acknowledged sinkRefusing": {lanes: []api.Sink{acknowledged}, code: notice.SinkParked},
		"skipped records": {
			lanes: []api.Sink{{Skipped: 1}, {Skipped: 2}},
			code:  notice.SinkSkipped, words: []string{"3 records", "`forebay sinks backfill db --from oldest`", "sinks.db.acknowledge"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, cluster := healthy()
			for k, sink := range c.lanes {
				sink.Name, sink.Configured = "db", true
				s.Lanes[k].Sinks[0] = sink
			}
			s.SetProblems(cluster)
			if notes := api.ParkedNotes(s.Lanes); !slices.Equal(notes, c.notes) {
				t.Errorf("the notes are %q, want %q", notes, c.notes)
			}
			if c.code == "" && len(s.Problems) == 0 {
				return
			}
			if len(s.Problems) != 1 || s.Problems[0].Code != c.code {
				t.Fatalf("the problems are %+v, want %q", s.Problems, c.code)
			}
			for _, words := range c.words {
				if text := s.Problems[0].Text + " " + s.Problems[0].Help; !strings.Contains(text, words) {
					t.Errorf("%q is missing from: %s", words, text)
				}
			}
		})
	}
}

func TestWarningsOfNodesAndLanesBecomeProblems(t *testing.T) {
	s, cluster := healthy()
	s.Warnings = []api.NodeWarning{
		{Notice: notice.Notice{Code: notice.ParkedNearLimit, Message: "nearly full"}},
		{Node: "n2", Notice: notice.Notice{Code: notice.CertificateExpiring, Message: "it expires", Next: "Renew it"}},
	}
	s.Lanes[0].Warnings = []notice.Notice{{Code: notice.ValuesNearLimit, Message: "few are free"}}
	s.Lanes[2].Warnings = s.Lanes[0].Warnings
	want := []api.Finding{
		api.NewFinding("n2", nil, notice.Notice{Code: notice.CertificateExpiring, Message: "Node n2: it expires.", Next: "Renew it."}),
		api.NewFinding("", nil, notice.Notice{Code: notice.ParkedNearLimit, Message: "Gateway: nearly full."}),
		api.NewFinding("", []uint32{0, 2}, notice.Notice{Code: notice.ValuesNearLimit, Message: "Lanes 0, 2: few are free."}),
	}
	if diff := cmp.Diff(want, api.Diagnose(*s, cluster)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
