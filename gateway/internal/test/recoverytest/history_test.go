package recoverytest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"forebay/internal/test/await"
)

// postedTopic is the name under which the sinks receive the posts.
const postedTopic = "web:users"

// model returns the rows that a sink should have.
func (s *story) model(k *sink) []row {
	return k.kind.model(slices.DeleteFunc(slices.Clone(s.source.history), func(c change) bool { return c.isPosted && !k.takesPosts }))
}

// post sends a newer value for a user over HTTP. Only a sound sink receives one, because a later
// mishap would otherwise lose it with the operator's consent.
func (s *story) post() {
	for _, k := range s.sinks {
		if k.takesPosts && (k.damaged || s.blocked[k.name()]) {
			return
		}
	}
	c := pick(s.rand, s.source.history)
	c = s.source.last[c.id]
	c.seq, c.total, c.isPosted = len(s.source.history)+1, 1+s.rand.IntN(90), true
	s.t.Logf("event: the post %+v", c)
	body := fmt.Sprintf(`{"seq":%d,"id":%d,"total":%d,"note":%q}`, c.seq, c.id, c.total, c.email)
	await.Success(s.t, "a post", func() error {
		request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+s.gateway.nodes[0].web+"/topics/users", strings.NewReader(body))
		must(s.t, err)
		request.Header.Set("Idempotency-Key", fmt.Sprint(c.seq))
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode >= http.StatusMultipleChoices {
			return fmt.Errorf("status %s", response.Status)
		}
		return nil
	})
	s.source.history = append(s.source.history, c)
	s.source.sent++
	s.settle()
}

// compact leaves only the last record of each key in Kafka.
func (s *story) compact(*sink) {
	s.unblock()
	s.t.Log("event: the topics are compacted")
	s.source.configure("cleanup.policy", "compact")
	s.compactKafka()
	s.thinned, s.compacted = true, true
}

// trim lets Kafka's retention delete the oldest records, which may be those that a backfill needs next.
func (s *story) trim(*sink) {
	if s.compacted {
		return // Kafka does not delete by age there
	}
	s.t.Log("event: Kafka deletes its oldest records")
	s.source.expire(func(end int64) int64 { return s.rand.Int64N(end + 1) }, s.source.plain, s.source.changes)
	s.thinned = true
}

// kafkaSuffices reports whether a backfill can give a sink all its records in their order.
func (s *story) kafkaSuffices(k *sink) bool {
	return !s.thinned && !s.reorders(k) && !k.takesPosts
}
