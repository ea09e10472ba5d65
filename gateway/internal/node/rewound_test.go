package node

import (
	"testing"

	"forebay/internal/record"
)

// Records that Kafka lost after they were read are listed with the gaps, marked as "rewound".
func TestWhatKafkaLostIsListed(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	r := newPlace(t, b, "clicks").up()
	_, lead := r.view()
	id := record.TopicID{7}
	if err := lead.Term.SetBases(t.Context(), []record.Base{{Topic: "gone", TopicID: id, Partition: 3, Next: 9}}); err != nil {
		t.Fatal(err)
	}
	if err := lead.Term.Rewind(t.Context(), record.Rewind{Topic: "gone", TopicID: id, Partition: 3, Base: 9, Next: 5}); err != nil {
		t.Fatal(err)
	}
	gaps := r.gaps()
	if len(gaps) != 1 {
		t.Fatalf("listed: %+v", gaps)
	}
	if g := gaps[0]; g.Partition != 3 || g.First != 5 || g.Last != 8 || g.Reason != "rewound" || g.At == nil || g.Pending || !g.Rewound {
		t.Errorf("listed: %+v", g)
	}
}
