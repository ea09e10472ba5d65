package receiver

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// unreadableError means that the broker does not deliver a batch. The batch's last offset is
// unknown, so Skip cannot pass it.
type unreadableError struct {
	offset int64
	why    string
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("the record batch at offset %d is unavailable: %s", e.offset, strings.TrimSuffix(e.why, "."))
}

func errSlowStorage(offset int64) error {
	why := fmt.Sprintf("the broker has records but sent none within %v; its tiered storage may be slow or unavailable", longestPoll)
	return &unreadableError{offset: offset, why: why}
}

// failureDetail explains a failed fetch to the operator.
func (r *Receiver) failureDetail(k key, err error) string {
	text := "fetch requests are failing: " + err.Error()
	if unreadable := (*unreadableError)(nil); errors.As(err, &unreadable) {
		text += fmt.Sprintf(". If the error persists, run %s to resume at OFFSET and record the gap. OFFSET must be past the end of that record batch; "+
			"Kafka's kafka-dump-log.sh shows where each batch ends", setOffsetCommand(r.logKey(k)))
	}
	return text
}

// loggedError is the last error that was logged for a partition.
type loggedError struct {
	text string
	at   time.Time
}

// logAgainAfter is how long a repeated error stays out of the log.
const logAgainAfter = time.Minute

// logFetchError counts a partition's error, and logs it unless it is a recent repeat.
func (r *Receiver) logFetchError(k key, err error) {
	if r.countFetchError(k, err) {
		r.logger.Warn("failed to fetch a partition from Kafka", "topic", k.Topic, "partition", k.Partition, "error", err)
	}
}

// countFetchError counts a partition's error, and reports whether it should be logged.
func (r *Receiver) countFetchError(k key, err error) (fresh bool) {
	r.metrics.errors.Inc()
	is := loggedError{text: err.Error(), at: time.Now()}
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.lastErrors[k]
	repeated := was.text == is.text && is.at.Sub(was.at) < logAgainAfter
	if repeated {
		is.at = was.at
	}
	r.lastErrors[k] = is
	return !repeated
}

// quota tracks whether brokers throttle this client.
type quota struct {
	mu    sync.Mutex
	until time.Time // the problem is reported until then
}

// throttled handles the throttle time of a response. Throttling does not endanger the membership,
// because the group has its own connection.
func (r *Receiver) throttled(by time.Duration) {
	now := time.Now()
	r.quota.mu.Lock()
	over := by == 0 && now.After(r.quota.until) && !r.quota.until.IsZero()
	if over {
		r.quota.until = time.Time{}
	}
	if by > 0 {
		r.quota.until = now.Add(by + quotaQuiet)
	}
	r.quota.mu.Unlock()
	switch {
	case by > 0:
		r.metrics.throttled.Add(by.Seconds())
		r.problem(problemQuota, fmt.Sprintf("Kafka is throttling client ID %q because it exceeds its quota. The receiver is still consuming, at a reduced rate", r.cfg.ClientID))
	case over:
		r.problem(problemQuota, "")
	}
}

// quotaQuiet is how long there must be no throttling before the problem counts as over.
const quotaQuiet = 10 * time.Second
