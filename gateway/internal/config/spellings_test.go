package config_test

import (
	"maps"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
)

const spelledAs04 = `node.dataDir = "data"
[receiver.kafka]
brokers = ["localhost:9092"]
topics = ["t"]
clientID = "c"
startFrom = "latest"
offsetOutOfRange = "earliest"
sasl = { mechanism = "AWS_MSK_IAM", aws = { region = "r", roleARN = "arn:a" } }
[sinks.a]
startFrom = "newest"
s3 = { bucket = "lake", roleArn = "arn:b" }
[sinks.b]
startFrom = "oldest"
azure = { account = "shop", container = "lake", clientId = "d" }
`

func TestBothSpellingsGiveTheSameValues(t *testing.T) {
	values := func(text string) map[string]config.Value {
		t.Helper()
		f, err := config.Parse("a.toml", []byte(text), builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		return f.Values()
	}
	swap := strings.NewReplacer("ID", "Id", "Id", "ID", "ARN", "Arn", "Arn", "ARN",
		"latest", "newest", "newest", "latest", "earliest", "oldest", "oldest", "earliest")
	want := values(spelledAs04)
	if got := values(swap.Replace(spelledAs04)); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, key := range []string{"sinks.a.s3.roleArn", "sinks.b.azure.clientId"} {
		if v := want[key]; v.Shown == "" || v.NewDefault {
			t.Errorf("%s does not count for the fingerprint as in 0.4: %+v", key, v)
		}
	}
}

func TestAKeyTakesOneSpellingAtATime(t *testing.T) {
	_, err := config.Parse("a.toml", []byte("[receiver.kafka]\nclientID = 'a'\nclientId = 'a'"), builtInKinds())
	wantWords(t, err, "a.toml:3: receiver.kafka.clientId: is an alternative spelling of clientID")
}

func TestKeysAreShownAsTheyWereReleased(t *testing.T) {
	f, err := config.Parse("a.toml", []byte(spelledAs04), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	shown, err := f.Render()
	if err != nil || !strings.Contains(shown, "roleArn = 'arn:b'") || !strings.Contains(shown, "clientId = 'd'") {
		t.Errorf("%v\n%s", err, shown)
	}
}
