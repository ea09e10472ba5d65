package adopt_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/recovery/adopt"
	"forebay/internal/api"
	"forebay/internal/test/await"
)

// quietSink stores no positions. It writes nothing, and refuses a value that is no number.
const quietSink = `
[sinks.quiet]
refused = "park"
mapping.when = "int(string(value)) < 0"
stdout = {}
`

func (s *site) drainAndStop() {
	must(s.client.DrainAndAwait(s.t.Context(), func(api.Drain) {}))(s.t)
	s.stop()
}

// wantCost checks words of what an adoption would ask consent to. "" stands for nothing.
func (s *site) wantCost(missing, repeats string) {
	s.t.Helper()
	plan := must(s.command().Preview(s.t.Context()))(s.t)
	says := func(list []string, want string) bool {
		return (len(list) == 0) == (want == "") && strings.Contains(strings.Join(list, " "), want)
	}
	if !says(plan.Missing, missing) || !says(plan.Repeats, repeats) {
		s.t.Errorf("missing: %q, want %q; repeats: %q, want %q", plan.Missing, missing, plan.Repeats, repeats)
	}
}

func TestParkedRecordsOfASinkWithoutPositionsNeedConsentAndStayListed(t *testing.T) {
	const parked = "Sink quiet had 1 parked records: t/2 at 0."
	s := newSite(t, 0)
	s.sinks = filesSink + quietSink
	check(t, s.producer.ProduceSync(t.Context(), &kgo.Record{Partition: 2, Value: []byte("x")}).FirstErr())
	s.start()
	s.produce("files")
	s.drainAndStop()
	s.wantCost(parked, "")
	c := s.command()
	c.AcceptMissing = true
	must(c.Run(t.Context()))(t)
	s.adopt()

	restore := s.backUp("data")
	s.start()
	s.produce("files")
	if list := must(s.client.Status(t.Context()))(t).GivenUp; len(list) != 1 || list[0].Text != parked {
		t.Errorf("after two adoptions, the status lists %+v", list)
	}
	s.drainAndStop()
	s.loseDisk()
	s.wantCost("it is unknown whether", "")
	restore()
	s.wantCost("it is unknown whether", "")
}

func TestDeadLettersOfASinkWithoutPositionsNeedConsent(t *testing.T) {
	s := newSite(t, 0)
	s.sinks = "[sinks.files]\ntopics = ['t']\n" + filesSink + strings.Replace(quietSink, `"park"`, `"sink:files"`, 1)
	s.start()
	s.produce("files")
	check(t, s.client.PauseSink(t.Context(), "files", true))
	check(t, s.producer.ProduceSync(t.Context(), &kgo.Record{Value: []byte("x")}).FirstErr())
	await.That(t, "the letter to be reported", func() bool {
		plan, err := s.command().Preview(t.Context())
		return err == nil && strings.Contains(strings.Join(plan.Missing, " "), "Sink files may be missing 1 records that sink quiet refused")
	})
}

func TestOnlyAWaitingRewindNeedsConsent(t *testing.T) {
	s := newSite(t, 0)
	s.goesOn()
	s.rewind()
	s.wantCost("", "Sink rows was rewound")
	must(s.client.RewindSink(t.Context(), "rows", api.RewindOrder{Undo: true}))(t)
	s.loseDisk()
	s.wantCost("", "")
}

// rewind sets the table back to the oldest batch.
func (s *site) rewind() {
	await.That(s.t, "the log to record the delivery", func() bool { // the table has the rows earlier
		_, err := s.client.RewindSink(s.t.Context(), "rows", api.RewindOrder{To: "oldest", DryRun: true})
		return err == nil
	})
	must(s.client.RewindSink(s.t.Context(), "rows", api.RewindOrder{To: "oldest"}))(s.t)
}

func TestAFromThatAppliesToNoSinkLeavesTheLog(t *testing.T) {
	s := newSite(t, 0)
	s.goesOn()
	s.stop()
	c := s.command()
	c.From, c.AcceptMissing = adopt.Oldest(), true
	_, err := c.Run(t.Context())
	fails(t, err, "--from does not apply to any sink")
	s.goesOn()
}

// The table has a batch that the log has not recorded as delivered, as after a crash.
func TestAFromThatAppliesToNoSinkLeavesALogThatLacksADoneEntry(t *testing.T) {
	s := newSite(t, 0)
	s.apart()
	s.stop()
	restore := s.backUp("data")
	s.start()
	await.That(t, "the table to be resumed", func() bool { return s.client.PauseSink(t.Context(), "rows", false) == nil })
	await.That(t, "the table to catch up", func() bool { return len(s.values("rows")) == s.produced })
	s.stop()
	restore()
	c := s.command()
	c.From, c.AcceptMissing = adopt.Oldest(), true
	_, err := c.Run(t.Context())
	fails(t, err, "--from does not apply to any sink")
}

func TestAFromThatAppliesToNoSinkIsANoteWithoutAUsableLog(t *testing.T) {
	for name, mishap := range map[string]func(*site){
		"a lost disk": (*site).loseDisk,
		"an old backup": func(s *site) {
			s.stop()
			restore := s.backUp("data")
			s.goesOn()
			s.stop()
			restore()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 0)
			s.goesOn()
			mishap(s)
			c := s.command()
			c.From = adopt.Oldest()
			plan := must(c.Run(t.Context()))(t)
			if notes := strings.Join(plan.Notes, " "); !strings.Contains(notes, "--from does not apply to these sinks: files, rows") {
				t.Errorf("the notes are %q", notes)
			}
			s.goesOn()
		})
	}
}
