package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

func TestOffsetsAreSetBackAndForth(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	b.produce("clicks", 0, "a", "b", "c")
	p := newPlace(t, b, "clicks")
	r := p.up()
	p.awaitValues("files", "a", "b", "c")
	for order, want := range map[*api.OffsetsOrder]error{
		{Topic: "clicks", To: "1"}:                                api.ErrInvalid,
		{Topic: "clicks", To: "4", Partitions: []int32{0}}:        api.ErrInvalid,
		{Topic: "clicks", To: "1", Partitions: []int32{0, 1}}:     api.ErrInvalid,
		{Topic: "clicks", To: "yesterday"}:                        api.ErrInvalid,
		{Topic: "clicks", To: "earliest", Partitions: []int32{2}}: api.ErrNotFound,
		{Topic: "views", To: "earliest"}:                          api.ErrNotFound,
		{Topic: "eu:clicks", To: "earliest"}:                      api.ErrNotFound,
		{Topic: "clicks", To: "earliest", DryRun: true}:           nil,
	} {
		if _, err := r.SetOffsets(t.Context(), *order); !errors.Is(err, want) {
			t.Errorf("%+v gives %v, want %v", *order, err, want)
		}
	}
	if gaps := r.gaps(); len(gaps) > 0 {
		t.Fatalf("refused orders and a dry run have recorded %+v", gaps)
	}
	set, err := r.SetOffsets(t.Context(), api.OffsetsOrder{Topic: "clicks", To: "1", Partitions: []int32{0}})
	if want := []api.OffsetMove{{Topic: "clicks", From: 3, To: 1, Repeats: 2}}; err != nil || !slices.Equal(set.Moves, want) {
		t.Fatalf("moved %+v, %v", set.Moves, err)
	}
	p.awaitValues("files", "a", "b", "c", "b", "c")
	if gaps := r.gaps(); len(gaps) != 1 || gaps[0].Reason != api.ReasonSetBack || gaps[0].First != 1 || gaps[0].Last != 2 {
		t.Errorf("the gaps are %+v", gaps)
	}
}

// The leader epoch that the log knows ends within the skipped offsets. The receiver must not
// conclude that Kafka has lost records.
func TestASkipOverANewLeaderEpochStays(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	b.produce("clicks", 0, "a")
	p := newPlace(t, b, "clicks")
	r := p.up()
	p.awaitValues("files", "a")
	r.stop()
	b.produce("clicks", 0, numbers(0, 1000)...)
	b.k.ShufflePartitionLeaders()
	b.produce("clicks", 0, "skipped", "z")
	r = p.startChanged(func(f *config.File) { f.Receiver.MaxRate = 5 })
	r.awaitNext("clicks", 0, 2)
	set, err := r.SetOffsets(t.Context(), api.OffsetsOrder{Topic: "clicks", To: "1002"})
	if err != nil {
		t.Fatal(err)
	}
	from := set.Moves[0].From
	r.awaitNext("clicks", 0, 1003)
	p.awaitValues("files", append(numbers(0, int(from)-1), "a", "z")...)
	if gaps := r.gaps(); len(gaps) != 1 || gaps[0].Reason != record.AdvanceSkipped.String() || gaps[0].First != from || gaps[0].Last != 1001 {
		t.Errorf("the gaps are %+v, after a skip from %d", gaps, from)
	}
}

func TestOffsetsFromAnyNode(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, 1, "clicks"), "clicks")
	eu := newBroker(t, 3, "orders")
	for _, p := range c.places {
		p.sinks += kafkaReceiver("eu", eu.k.ListenAddrs(), "")
	}
	for p := range int32(3) {
		eu.produce("orders", p, fmt.Sprint("p", p))
	}
	c.start()
	c.awaitReady()
	await.That(t, "all records", func() bool { return len(c.delivered()) == 3 })
	for _, n := range c.nodes {
		var lag api.Lag
		await.That(t, "each node to tell the lag of all lanes", func() bool {
			lag, _ = n.Lag(t.Context())
			return len(lag.Problems) == 0 && len(lag.Partitions) == 4 && lag.Partitions[3] == api.PartitionLag{
				Receiver: "eu", Topic: "eu:orders", Partition: 2, Lane: lag.Partitions[3].Lane, Next: 1, End: 1, State: "consuming",
			}
		}, func() string { return fmt.Sprintf("%+v", lag) })
	}
	// An election may interrupt the request. The operator then repeats it for the remaining
	// partitions.
	rest := []int32{0, 1, 2}
	await.That(t, "all partitions to be set back", func() bool {
		_, err := c.nodes[2].SetOffsets(t.Context(), api.OffsetsOrder{Topic: "eu:orders", To: "earliest", Partitions: rest})
		var gaps []api.Gap
		await.That(t, "the gaps", func() bool { var err error; gaps, err = c.nodes[2].Gaps(); return err == nil })
		for _, g := range gaps {
			rest = slices.DeleteFunc(rest, func(p int32) bool { return p == g.Partition })
		}
		return err == nil || len(rest) == 0
	})
	await.That(t, "all records again", func() bool { return len(c.delivered()) >= 6 })
	if got := strings.Join(c.delivered(), " "); got != "p0 p0 p1 p1 p2 p2" {
		t.Errorf("delivered %s", got)
	}
}
