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

// model returns the rows that a sink must have. It omits those that may have expired.
func (s *story) model(k *sink) []row {
	isOmitted := func(c change) bool { return (c.isPosted && !k.takesPosts) || k.erased[c.seq] }
	rows := k.kind.model(slices.DeleteFunc(slices.Clone(s.source.history), isOmitted))
	return slices.DeleteFunc(rows, func(r row) bool { return k.expires && s.source.history[r.Seq-1].isOld })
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
	body := fmt.Sprintf(`{"seq":%d,"id":%d,"total":%d,"note":%q,"made":%q}`, c.seq, c.id, c.total, c.email, c.made())
	await.Success(s.t, "a post", func() error { return s.gateway.post(fmt.Sprint(c.seq), body) })
	s.source.history = append(s.source.history, c)
	s.source.sent++
	s.settle()
}

func (g *gateway) post(idempotencyKey, body string) error {
	request, err := http.NewRequestWithContext(g.t.Context(), http.MethodPost, "http://"+g.nodes[0].web+"/topics/users", strings.NewReader(body))
	must(g.t, err)
	request.Header.Set("Idempotency-Key", idempotencyKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("status %s", response.Status)
	}
	return nil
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
