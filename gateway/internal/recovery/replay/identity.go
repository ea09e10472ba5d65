package replay

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/sinks"
)

const (
	// idPrefix begins the log id of every replay. The digit is the version of the id's form.
	idPrefix = "replay1-"
	// endTerms is added to the term of a run with ToEnd. Its last batch may differ from the one
	// that the log cuts later, so it fences every run that could go beyond it.
	endTerms = 1 << 52
)

// identity says which replay a run belongs to.
type identity struct {
	logID string
	term  uint64
	// began is the start of the first run. continued is false in that run.
	began     time.Time
	continued bool
	// logChanged says that the log ends elsewhere than in the first run.
	logChanged bool
	// note is nil if the destination stores its owner, or if the range has a fixed start.
	note *note
}

func digest(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("%x", sum[:8])
}

// identify finds out whether an earlier run has begun the replay. It changes nothing.
func identify(ctx context.Context, j *job) (id identity, err error) {
	id = identity{term: uint64(j.Now.UnixMicro()), began: j.Now}
	var ends []string
	for _, v := range j.views {
		ends = append(ends, fmt.Sprint(v.Term(), v.AppliedIndex()))
	}
	end := digest(ends...)
	what := slices.Sorted(slices.Values(j.settings().Selectors()))
	what = append(what, j.views[0].Form.LogID.String(), j.Sink, j.Range.From)
	if j.AsDelivered {
		what = append(what, "as delivered")
	}
	id.logID = idPrefix + digest(what...)
	if j.Range.To == ToEnd {
		id.term += endTerms
	}
	if j.target.claimant == nil {
		err = id.fromNote(j)
		return id, err
	}

	var owner sinks.Claim
	err = j.retry(ctx, firstTries, func(ctx context.Context) (err error) {
		if owner, err = j.target.claimant.Claim(ctx); errors.Is(err, sinks.ErrAbsent) {
			return nil
		}
		return j.target.explain(err)
	})
	if err != nil || owner.LogID == "" {
		id.logID += fmt.Sprintf("-%d-%s", j.Now.UnixMicro(), end)
		return id, err
	}
	if !strings.HasPrefix(owner.LogID, idPrefix) {
		return id, j.target.errLive(owner.Gateway, owner.Sink)
	}
	var began int64
	var firstEnd string
	if _, err := fmt.Sscanf(owner.LogID, id.logID+"-%d-%s", &began, &firstEnd); err != nil {
		return id, fmt.Errorf("%s already contains a different replay, of sink %s. "+
			"To continue that replay, use the same log, sink name, topics, --from and --as-delivered. Otherwise, %s",
			j.target.place, owner.Sink, j.target.elsewhere)
	}
	if id.logChanged = firstEnd != end; id.logChanged && j.Range.To == ToEnd {
		return id, fmt.Errorf("the log has changed since the replay into %s started, so --to end would now select different records. Use a copy of the log from that time, or %s",
			j.target.place, j.target.elsewhere)
	}
	id.logID, id.began, id.continued = owner.LogID, time.UnixMicro(began), true
	j.Say(fmt.Sprintf("resuming the replay that started at %s; durations in --from and --to are relative to that time", id.began.UTC().Format(time.RFC3339)))
	return id, nil
}

// fromNote is for a destination that stores no owner.
func (id *identity) fromNote(j *job) (err error) {
	if !j.Range.startMoves(j.Now) {
		return nil
	}
	if id.note, err = readNote(digest(id.logID, j.target.place), j.Now); err != nil || id.note.First == nil {
		return err
	}
	id.began, id.continued = id.note.Began, true
	j.Say(fmt.Sprintf("the replay that started at %s did not finish; repeating it from the beginning. To abandon that replay instead, delete %s",
		id.began.UTC().Format(time.RFC3339), id.note.path))
	return nil
}
