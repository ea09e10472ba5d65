package node

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/test/await"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// Only the password changes. The reload must notice that, and must not show it.
func TestAReloadBringsANewPasswordForASink(t *testing.T) {
	t.Parallel()
	const wrong, right = "hunter2", "hunter3"
	target, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "copies"),
		kfake.EnableSASL(), kfake.Superuser("PLAIN", "writer", right))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(target.Close)
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.sinks += fmt.Sprintf(`[sinks.copy.kafka]
brokers = [%s]
topic = "copies"
sasl = { mechanism = "PLAIN", user = "writer", password = %q }
`, quoted(target.ListenAddrs()), wrong)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 5)...)
	r.awaitDelivered("files", 5)
	await.That(t, "Kafka to refuse the login", func() bool {
		return r.sink("copy").LastError != ""
	}, func() string { return fmt.Sprintf("%+v", r.sink("copy")) })
	if end := target.PartitionInfo("copies", 0).HighWatermark; end != 0 {
		t.Fatalf("the sink wrote up to offset %d with a wrong password", end)
	}

	p.save(wrong, right)
	result := r.reload()
	wantKeys := []string{"sinks.copy.kafka.sasl.password"}
	if diff := cmp.Diff(wantKeys, changedKeys(result.Changes)); diff != "" {
		t.Errorf("changed keys (-want +got):\n%s", diff)
	}
	r.awaitDelivered("copy", 5)
	b.produce("clicks", 0, numbers(5, 5)...)
	r.awaitDelivered("copy", 10)
	history, err := r.ConfigHistory(t.Context())
	if err != nil || len(history) != 1 {
		t.Errorf("the history is %+v, %v; want one reload", history, err)
	}
	r.stop()

	reader, err := kgo.NewClient(kgo.SeedBrokers(target.ListenAddrs()...),
		kgo.SASL(plain.Auth{User: "writer", Pass: right}.AsMechanism()),
		kgo.ConsumeTopics("copies"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords())
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	// Reading to the end of the topic finds a late duplicate too. A commit marker is last.
	var got []string
	for next, end := int64(0), target.PartitionInfo("copies", 0).HighWatermark; next < end; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("reading at offset %d of %d: %v", next, end, err)
		}
		for _, rec := range fetches.Records() {
			next = rec.Offset + 1
			if !rec.Attrs.IsControl() {
				got = append(got, string(rec.Value))
			}
		}
	}
	if diff := cmp.Diff(numbers(0, 10), got); diff != "" {
		t.Errorf("the topic (-want +got):\n%s", diff)
	}

	shown := map[string]any{"log": r.logs.String(), "answer": result, "history": history}
	for name, value := range shown {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if said := string(text); strings.Contains(said, wrong) || strings.Contains(said, right) {
			t.Errorf("a password shows in the %s: %s", name, said)
		}
	}
}
