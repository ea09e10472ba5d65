package config_test

import (
	"fmt"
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
	f, err := config.Parse("a.toml", []byte(twoReceivers+more), builtInKinds())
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
	again, err := config.Parse("shown.toml", []byte(shown), builtInKinds())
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
		if got := f.Feeders().UnreadTopics("out"); !slices.Equal(got, want.unread) {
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
		if got := parseReceivers(t, "file.format = \"csv\"\n"+keys).Warnings(); strings.Contains(fmt.Sprint(got), "do not identify a record uniquely") != warns {
			t.Errorf("%s: the warnings are %v", keys, got)
		}
	}
}

func TestTwoReceiversBringOneTopicToOneSink(t *testing.T) {
	const (
		surely, perhaps = "receives every record twice", "if both have it"
		orders, both    = `topics = ["orders"]`, `receivers = ["default", "b"]`
	)
	for name, c := range map[string]struct{ a, b, broker, sink, want string }{
		"one cluster":              {orders, orders, "a", "", surely},
		"one cluster, both named":  {orders, orders, "a", both, surely},
		"one cluster, one named":   {orders, orders, "a", `receivers = ["b"]`, ""},
		"two clusters":             {orders, orders, "b", "", perhaps},
		"two clusters, both named": {orders, orders, "b", both, ""},
		"named in topics":          {orders, orders, "b", `topics = ["default:orders", "b:orders"]`, ""},
		"other topics":             {orders, `topics = ["views"]`, "a", "", ""},
		"a name and a pattern":     {orders, `topicsPattern = "ord.*"`, "a", "", surely},
		"equal patterns":           {`topicsPattern = "o[0-9]"`, `topicsPattern = "o[0-9]"`, "a", "", surely},
		"a pattern within another": {`topicsPattern = "o.*"`, `topicsPattern = "ord.*"`, "a", "", surely},
		"an excluded pattern":      {`topicsPattern = ".*", topicsExclude = ["o[0-9]"]`, `topicsPattern = "o[0-9]"`, "a", "", ""},
	} {
		f, err := config.Parse("a.toml", fmt.Appendf(nil, `node.dataDir = "data"
receiver.kafka = { brokers = ["a:1"], %s }
receivers.b.kafka = { group = "b", %s, brokers = ["%s:1"] }
[sinks.out]
file.dir = "out"
%s`, c.a, c.b, c.broker, c.sink), builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Warnings(); (len(got) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: the warnings are %v", name, got)
		}
	}
}
