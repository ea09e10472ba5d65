package opensearch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"forebay/internal/base/httpclient"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/placeholder"
)

// danger is the text of a notice, with a place for the indexes or fields that it is about.
type danger string

const (
	rolledOver danger = "the alias %s has rolled over or has several indexes, so documents go stale: " +
		"updates and deletes do not reach those in the older indexes. Reindex them into one index that does not roll over"
	unreadMapping danger = "the login may not read the mapping of %s, so events without schemas are written as they came, " +
		"with bare numbers for dates and base64 for decimals. Allow it to get the index, or set schemas.enable=true in the converter"
	untypedField danger = "events without schemas have what looks like a time as a number, or a decimal in base64, in %s. It is written as it came. " +
		`Give each a type in mapping.columns, or declare the index's fields with "dynamic": "strict", or set schemas.enable=true in the converter`
	pipedAgain danger = `the pipeline of the index %s runs again on the fields that a partial update keeps, and may change them each time`
)

// maxSubjects bounds the names in one notice.
const maxSubjects = 16

// notices holds the dangers that deliveries have found.
type notices struct {
	mu       sync.Mutex
	subjects map[danger][]string
}

func (n *notices) set(d danger, subject string, present bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.subjects == nil {
		n.subjects = map[danger][]string{}
	}
	list := n.subjects[d]
	switch at, listed := slices.BinarySearch(list, subject); {
	case present && !listed && len(list) < maxSubjects:
		n.subjects[d] = slices.Insert(list, at, strings.Clone(subject))
	case !present && listed:
		n.subjects[d] = slices.Delete(list, at, at+1)
	}
}

func (n *notices) has(d danger, subject string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.subjects[d], subject)
}

func (n *notices) subjectsOf(d danger) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.subjects[d])
}

func (n *notices) texts() (all []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for d, list := range n.subjects {
		if len(list) > 0 {
			all = append(all, fmt.Sprintf(string(d), bulk.Quote(strings.Join(list, ", "))))
		}
	}
	slices.Sort(all)
	return all
}

// recallNotices restores the notices that the server's state reveals, so that they survive a restart
// and a failover. A failure must not stop deliveries, so the next delivery calls it again.
func (k *sink) recallNotices(ctx context.Context) {
	if k.recalled {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	err := k.recallIndex(ctx)
	if err == nil && mapped.Describe(k.mapper).IsCopy {
		err = k.untyped.recall(ctx, k.pattern())
	}
	status, answered := errors.AsType[*bulk.StatusError](err)
	isFinal := answered && !httpclient.IsBusy(status.Code)
	k.recalled = err == nil || isFinal
}

// recallIndex examines the sink's index, unless only the records tell its names.
func (k *sink) recallIndex(ctx context.Context) error {
	if len(k.index) > 1 {
		return nil
	}
	name := k.settings.Index
	indexes, err := k.catalog.searcher.describe(ctx, name)
	index := writeIndexOf(name, indexes)
	if index == nil {
		return err
	}
	if k.settings.merges() {
		k.notices.set(pipedAgain, name, index.runsPipeline(k.settings.Pipeline))
	}
	if index.name != name {
		k.names.addIndirect([]byte(name), index.name)
	}
	if k.settings.keyed() {
		k.rollovers.check(ctx, k.names.allIndirect())
	}
	return nil
}

// Notices implements [sinks.Notifier].
func (k *sink) Notices() []string {
	all := append(k.Warnings(), k.notices.texts()...)
	if k.settings.Order == byOffset && k.conflicts.anyOpen() {
		all = append(all, "documents may be stale: their last records were ignored, because their versions are above those offsets. "+
			"Unless a rewind is under way or old records were redriven, another program has edited them, or their topic or partition has changed. "+
			`Set order = "log", and rewind the sink`)
	}
	if len(k.names.allIndirect()) > 0 && k.delivery != sinks.AtLeastOnce {
		all = append(all, fmt.Sprintf("%s leads to an alias or a data stream, so delivery is at least once: "+
			"a record that is repeated after a rollover makes a second document. "+
			`Use concrete indexes, such as events-{day}, or accept that with delivery = "at-least-once"`, k.settings.Index))
	}
	return all
}

// Warnings implements [sinks.Warner].
func (k *sink) Warnings() (all []string) {
	s := k.settings
	for _, name := range s.placeholders() {
		field, column, _ := placeholder.Parse(name)
		inKey := field == placeholder.Column && slices.Contains(s.Key, column)
		if !s.keyed() || inKey || name == "topic" || name == "receiver" || slices.Contains(s.Immutable, name) {
			continue
		}
		all = append(all, fmt.Sprintf("{%s} is not a part of key, so a later record of a key may go to another index or shard, and leave a stale document behind. "+
			"If it never changes for a key, set immutable = [%[1]q]", name))
	}
	return all
}
