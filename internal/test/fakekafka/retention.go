package fakekafka

import (
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Century is a retention under which a test's fixed timestamps are not about to expire.
const Century = 100 * 365 * 24 * time.Hour

// SetRetention sets a topic's retention.ms.
func SetRetention(tb testing.TB, client *kgo.Client, topic string, keeps time.Duration) {
	tb.Helper()
	change := kadm.AlterConfig{Name: "retention.ms", Value: new(strconv.FormatInt(keeps.Milliseconds(), 10))}
	if _, err := kadm.NewClient(client).AlterTopicConfigs(tb.Context(), []kadm.AlterConfig{change}, topic); err != nil {
		tb.Fatal(err)
	}
}
