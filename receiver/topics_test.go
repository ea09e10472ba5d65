package receiver

import (
	"strings"
	"testing"

	"forebay/internal/record"
)

func TestATooLongNameHoldsOnlyItsTopic(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("a", record.MaxTopic-len("eu:"))
	long := longest + "a"
	b := newBroker(t, 1, longest, long)
	b.produce(append(numbered(longest, 1, 0, 5), numbered(long, 1, 0, 5)...)...)
	cfg := b.config()
	cfg.Prefix, cfg.Pattern = "eu", prefixed("a")
	l := newMemLog(t)
	r := start(t, cfg, l)
	l.await("the other topic", func() bool { return l.total() == 5 })
	s := r.Status()
	if !strings.Contains(s.Problem, long) || !strings.Contains(s.Problem, "receiver.kafka.topicsExclude") ||
		s.partition(long, -1).State != StateNoTopic {
		t.Errorf("status %+v", s)
	}
	if topics := l.Topics(); len(topics) != 1 {
		t.Errorf("the log has the topics %q", topics)
	}
	b.remove(long)
	r.awaitStatus("the end of the problem", func(s Status) bool { return s.Problem == "" && s.Joined })
	b.makeFilled(long, 1, 1)
	r.awaitStatus("a topic that is made during a session", func(s Status) bool { return strings.Contains(s.Problem, long) })
}
