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
	rolledOver danger = "alias %s has rolled over or points to several indexes, so documents will become stale: " +
		"updates and deletes do not reach documents in the older indexes. Reindex them into a single index that does not roll over"
	unreadMapping danger = "the user does not have permission to read the index mapping of %s, so events without schemas are written unconverted, " +
		"with plain numbers for dates and base64 for decimals. Grant permission to get the index, or set schemas.enable=true in the converter"
	untypedField danger = "events without schemas contain values in %s that look like numeric timestamps or base64 decimals, and these are written unconverted. " +
		`Specify each field's type in mapping.columns, declare the index's fields with "dynamic": "strict", or set schemas.enable=true in the converter`
	pipedAgain danger = "the ingest pipeline of index %s runs again on the fields that a partial update keeps, so it may change them on every update"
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
		all = append(all, "documents may be stale: their latest records were ignored because the stored versions are higher than the records' offsets. "+
			"This is expected during a rewind or after old records were redriven. "+
			`Otherwise, another program has edited the documents, or their topic or partition has changed. In that case, set order = "log" and rewind the sink`)
	}
	if len(k.names.allIndirect()) > 0 && k.delivery != sinks.AtLeastOnce {
		all = append(all, fmt.Sprintf("%s resolves to an alias or a data stream, so delivery is at least once: "+
			"a record that is redelivered after a rollover creates a duplicate document. "+
			`Use concrete indexes, such as events-{day}, or set delivery = "at-least-once" to accept duplicates`, k.settings.Index))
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
		all = append(all, fmt.Sprintf("placeholder {%s} is not part of key, so a later record with the same key may be written to a different index or shard and leave a "+
			"stale document behind. If the value never changes for a key, set immutable = [%[1]q]", name))
	}
	return all
}
