package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestValidateFailsOnADifferenceOnlyIfAsked(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "prices"))
	check(err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	check(err)
	defer client.Close()
	check(client.ProduceSync(t.Context(), &kgo.Record{Topic: "prices", Value: []byte(`{"price":20}`)}).FirstErr())
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.Topics = "connect-lake", []kmsg.OffsetCommitRequestTopic{{
		Topic: "prices", TopicID: cluster.TopicInfo("prices").TopicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}},
	}}
	_, err = commit.RequestWith(t.Context(), client)
	check(err)
	lake, path := t.TempDir(), filepath.Join(t.TempDir(), "forebay.toml")
	check(os.WriteFile(filepath.Join(lake, "prices+0+0000000000.json"), []byte(`{"price":20.0}`+"\n"), 0o600))
	check(os.WriteFile(path, fmt.Appendf(nil, `node = { dataDir = %q, http = "127.0.0.1:0" }
receiver.kafka = { brokers = [%q], topics = ["prices"], group = "connect-lake" }
sinks.lake.file = { dir = %q, format = "raw" }
`, t.TempDir(), cluster.ListenAddrs()[0], lake), 0o600))
	validate := func(flags ...string) (string, int) {
		var out bytes.Buffer
		code := (&program{out: &out, err: new(bytes.Buffer)}).run(t.Context(), append([]string{"validate", "-c", path}, flags...))
		return out.String(), code
	}

	if text, code := validate("--connect"); code != 0 || !strings.Contains(text, "\nDIFFERS   Forebay would not store the same data for 1 of 1") {
		t.Errorf("the exit code is %d, with:\n%s", code, text)
	}
	text, code := validate("--fail-on-difference", "-o", "json")
	var got, want struct {
		Valid      bool
		Rehearsals []map[string]any
	}
	check(json.Unmarshal([]byte(text), &got))
	check(json.Unmarshal([]byte(`{"valid": false, "rehearsals": [{"sink": "lake", "compared": 1, "differing": 1, "differences": [
		{"kind": "value", "column": "price", "records": 1, "topic": "prices", "partition": 0, "offset": 0, "stored": "20.0", "sink": "20"}]}]}`), &want))
	if diff := cmp.Diff(want, got); diff != "" || code != exitFailure {
		t.Errorf("the exit code is %d, and the output differs:\n%s", code, diff)
	}
}
