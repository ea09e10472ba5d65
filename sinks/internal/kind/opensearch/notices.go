package opensearch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/base/httpclient"
	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/placeholder"
)

// NoticeSet implements [notice.Reporter].
func (k *sink) NoticeSet() *notice.Set { return &k.notices }

// Watch implements [sinks.Watcher], so that a warning also ends while no records arrive. A sink
// without warnings leaves an idle server alone, and an outage matters only to the next delivery.
func (k *sink) Watch(ctx context.Context) error {
	if !k.isReviewed || len(k.notices.Lasting()) > 0 {
		k.review(ctx)
	}
	return nil
}

// review compares the notices with the settings and the indexes. A failure must not stop deliveries,
// so it only leaves isReviewed unchanged.
func (k *sink) review(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	isComplete := true
	if !k.isReviewed && mapped.Describe(k.mapper).IsCopy {
		isComplete = isFinal(k.importNotices(ctx))
	}
	k.notices.End(k.isOutdated)
	for name := range k.indexesToReview() {
		if !isFinal(k.reviewIndex(ctx, name)) {
			return
		}
	}
	isComplete = isFinal(k.untyped.review(ctx, k.catalog.searcher)) && isComplete
	k.isReviewed = k.isReviewed || isComplete
}

// isFinal reports whether repeating a request would have the same result.
func isFinal(err error) bool {
	status, answered := errors.AsType[*bulk.StatusError](err)
	return err == nil || (answered && !httpclient.IsBusy(status.Code))
}

// isOutdated reports whether the settings alone have removed the cause of a notice.
func (k *sink) isOutdated(n notice.Lasting) bool {
	s := k.settings
	switch {
	case n.Code == notice.EventsWithoutSchema && !mapped.Describe(k.mapper).Unwraps:
		return true
	case n.Code == notice.ColumnLeftEvents && s.Absent != keep:
		return true
	case isUntyped(n):
		return k.untyped.hasStatedType(n.Subject.Field)
	case isAboutOffsets(n):
		return !s.keyed() || s.Order != byOffset || n.Basis != s.Index
	case n.Code == notice.StaleRows && !s.keyed(), n.Code == notice.PipelineRepeats && !s.merges():
		return true
	}
	return n.Basis != s.Index
}

// indexesToReview returns the names that have a [danger], and the sink's index unless records choose it.
// If time runs out, the random order of a map gives the other names their turn in the next review.
func (k *sink) indexesToReview() map[string]bool {
	names := map[string]bool{}
	if len(k.index) == 1 {
		names[k.settings.Index] = true
	}
	for _, n := range k.notices.Lasting() {
		if n.Subject.Table != "" {
			names[indexNameIn(n.Subject)] = true
		}
	}
	return names
}

func (k *sink) reviewIndex(ctx context.Context, name string) error {
	indexes, err := k.catalog.searcher.describe(ctx, name)
	if err != nil {
		return err
	}
	index := writeIndexOf(name, indexes)
	isIndirect := index != nil && index.name != name
	if isIndirect {
		k.names.addIndirect([]byte(name), index.name)
	} else {
		k.names.removeIndirect(name)
	}
	k.dangers.set(unreadMapping, name, false)
	k.dangers.set(rolledOver, name, isIndirect && k.settings.keyed() && hasRolledOver(index.name, indexes))
	k.dangers.set(pipedAgain, name, index != nil && k.settings.merges() && index.runsPipeline(k.settings.Pipeline))
	return nil
}

// isAboutOffsets reports whether a notice is that of reportIgnoredOffsets.
func isAboutOffsets(n notice.Lasting) bool {
	return n.Code == notice.StaleRows && n.Subject == notice.Subject{}
}

// reportIgnoredOffsets warns until the server has accepted a later record for each document. Those
// documents are known only in memory, so no record can end a notice that was restored.
func (k *sink) reportIgnoredOffsets() {
	hasNew := k.conflicts.takeNews()
	if !k.conflicts.anyOpen() {
		k.notices.End(func(n notice.Lasting) bool { return isAboutOffsets(n) && !n.Restored })
	} else if hasNew && k.notices.Wants(notice.StaleRows, notice.Subject{}) {
		k.notices.Raise(notice.Lasting{Basis: k.settings.Index, Notice: notice.Notice{
			Code:    notice.StaleRows,
			Message: "documents may be stale: their latest records were ignored because the stored versions are higher than the records' offsets",
			Next: "This is expected during a rewind or after old records were redriven, and `forebay sinks dismiss NAME` then ends the warning. " +
				`Otherwise, another program has edited the documents, or their topic or partition has changed. In that case, set order = "log" and rewind the sink`,
		}})
	}
}

func (k *sink) standingNotices() []notice.Notice {
	all := k.settings.placeholderNotices()
	if len(k.names.allIndirect()) > 0 && k.delivery != sinks.AtLeastOnce {
		all = append(all, notice.Notice{
			Code: notice.DuplicatesPossible, Subject: notice.Subject{Table: k.settings.Index},
			Message: k.settings.Index + " resolves to an alias or a data stream, so delivery is at least once: " +
				"a record that is redelivered after a rollover creates a duplicate document",
			Next: `Use concrete indexes, such as events-{day}, or set delivery = "at-least-once" to accept duplicates`,
		})
	}
	return all
}

// Warnings implements [sinks.Warner].
func (k *sink) Warnings() []string { return notice.Texts(k.settings.placeholderNotices()) }

func (s *Settings) placeholderNotices() (all []notice.Notice) {
	for _, name := range s.placeholders() {
		field, column, _ := placeholder.Parse(name)
		inKey := field == placeholder.Column && slices.Contains(s.Key, column)
		if !s.keyed() || inKey || name == "topic" || name == "receiver" || slices.Contains(s.Immutable, name) {
			continue
		}
		all = append(all, notice.Notice{
			Code: notice.StaleRows, Subject: notice.Subject{Table: s.Index},
			Message: fmt.Sprintf("placeholder {%s} is not part of key, so a later record with the same key may be written to a different "+
				"index or shard and leave a stale document behind", name),
			Next: fmt.Sprintf("If the value never changes for a key, set immutable = [%q]", name),
		})
	}
	return all
}
