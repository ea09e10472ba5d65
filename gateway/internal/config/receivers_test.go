package config_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
)

const twoReceivers = `node.dataDir = "data"
[receivers.eu]
maxRate = 7
kafka = { brokers = ["eu:9092"], topics = ["orders", "views"], sasl = { mechanism = "SCRAM-SHA-512", user = "u", password = "hunter2" } }
[receivers.us.kafka]
brokers = ["us:9092"]
topics = ["orders"]
[sinks.out]
file.dir = "out"
`

func parseReceivers(t *testing.T, more string) *config.File {
	t.Helper()
	f, err := config.Parse("a.toml", []byte(twoReceivers+more))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestNamedReceiversHaveDefaultsAndAreShown(t *testing.T) {
	f := parseReceivers(t, "")
	sources := f.Sources()
	if len(sources) != 2 || sources[0].MaxRate != 7 || sources[1].Kafka.Group != "forebay" || sources[1].Prefix() != "us" {
		t.Fatalf("the receivers are %+v", sources)
	}
	shown, err := f.Render()
	if err != nil || strings.Contains(shown, "hunter2") || strings.Contains(shown, "[receiver.kafka]") {
		t.Fatalf("%v\n%s", err, shown)
	}
	again, err := config.Parse("shown.toml", []byte(shown))
	if err != nil {
		t.Fatal(err)
	}
	if twice, _ := again.Render(); twice != shown {
		t.Errorf("shown again (-first +second):\n%s", cmp.Diff(shown, twice))
	}
}

func TestTheTopicsOfASinkByReceiver(t *testing.T) {
	for keys, want := range map[string]struct {
		selectors, unread []string
		example           string
	}{
		``:                   {nil, nil, "eu:orders"},
		`receivers = ["us"]`: {[]string{"us:*"}, nil, "us:orders"},
		`topics = ["views"]`: {[]string{"views"}, nil, "eu:views"},
		"receivers = [\"us\"]\n" + `topics = ["views", "us:orders"]`: {[]string{"us:views", "us:orders"}, []string{"views"}, "us:orders"},
	} {
		f := parseReceivers(t, keys)
		if got := f.Sinks["out"].Selectors(); !slices.Equal(got, want.selectors) {
			t.Errorf("%s: the selectors are %q", keys, got)
		}
		if got := f.UnreadTopics("out"); !slices.Equal(got, want.unread) {
			t.Errorf("%s: unread are %q", keys, got)
		}
		if got := f.ExampleTopic("out"); got != want.example {
			t.Errorf("%s: the example is %q", keys, got)
		}
	}
}

func TestOffsetsOfTwoReceiversInOneColumn(t *testing.T) {
	const offset = `mapping.columns = [{ name = "o", value = "offset" }`
	for keys, warns := range map[string]bool{
		offset + "]":                                     true,
		offset + "]\nreceivers = [\"eu\"]":               false,
		offset + `, { name = "r", value = "receiver" }]`: false,
	} {
		if got := parseReceivers(t, "file.format = \"csv\"\n"+keys).Warnings(); (len(got) > 0) != warns {
			t.Errorf("%s: the warnings are %v", keys, got)
		}
	}
}
