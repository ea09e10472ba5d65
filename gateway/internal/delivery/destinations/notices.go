package destinations

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
)

// noticeLog is the part of a lane that stores notices.
type noticeLog interface {
	Value(key string) (string, bool)
	SpareValues() int
	Sinks() []record.SinkState
}

// noticePlace is where the notices of one sink are stored.
type noticePlace struct {
	sink string
	lane noticeLog
	set  func(ctx context.Context, key, value string) error
	// allRun07 reports whether no leader needs the value of 0.6 any more.
	allRun07 func() bool
}

// noticeStore keeps the lasting notices of a sink and its mapping in the log, so that they survive
// a restart and a failover even if no further record arrives. It is safe for concurrent use.
type noticeStore struct {
	noticePlace
	mapping  mappingIdentity
	sources  atomic.Pointer[noticeSources]
	refusals refusalWatch
	// unsaved explains why the notices are only in memory, or is nil.
	unsaved atomic.Pointer[notice.Notice]
	// wasDismissed asks for a new sink and mapper, because the present ones may skip the checks for
	// problems that they have already reported.
	wasDismissed atomic.Bool

	mu         sync.Mutex
	isRestored bool
	saved      noticeRevision
}

// noticeSources are replaced together with a stand-in.
type noticeSources struct {
	mapping *notice.Set
	sink    *sinkbuild.Diagnostics
}

// noticeRevision changes whenever the stored value may have to change.
type noticeRevision struct {
	sources       *noticeSources
	mapping, sink uint64
	refusing      record.Acceptance
}

func newNoticeStore(place noticePlace, c *config.Sink) *noticeStore {
	s := &noticeStore{noticePlace: place, mapping: identityOf(c)}
	s.sources.Store(&noticeSources{new(notice.Set), &sinkbuild.Diagnostics{NoticeSet: new(notice.Set)}})
	return s
}

// restore reads the notices that still apply to the settings. The store saves nothing before that.
func (s *noticeStore) restore() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var stored storedNotices
	text, found := sinkstate.Notices.Of(s.lane, s.sink)
	if found {
		var err error
		if stored, err = decodeNotices(text); err != nil {
			s.unsaved.Store(&notice.Notice{
				Code: notice.WarningsUnsaved, Message: fmt.Sprintf("the sink's saved warnings cannot be read, and new ones are not saved: %v", err),
				Next: "Run the release that saved them",
			})
			return
		}
	}
	stored, sources := stored.under(s.mapping), s.sources.Load()
	sources.mapping.Restore(stored.OfMapping)
	sources.sink.NoticeSet.Restore(stored.OfSink)

	old := misreadOf(s.lane, s.sink, s.mapping)
	sources.mapping.Import(old.mappingNotices()...)
	sources.sink.NoticeSet.Import(old.sinkNotices()...)
	if !found {
		stored.Refusing = old.Refusing
	}
	s.refusals.add(stored.Refusing)
	s.isRestored = true
}

// watch hands the notices to a new sink and its mapper, which may be nil, and stores theirs from now on.
func (s *noticeStore) watch(mapper sinks.Mapper, sink *sinkbuild.Diagnostics) {
	before := s.sources.Load()
	next := &noticeSources{before.mapping, sink}
	if reporter, ok := mapper.(notice.Reporter); ok {
		next.mapping = reporter.NoticeSet()
		next.mapping.Restore(before.mapping.Save())
	}
	sink.NoticeSet.Restore(before.sink.NoticeSet.Save())
	s.sources.Store(next)
}

func (s *noticeStore) list() []notice.Notice {
	sources := s.sources.Load()
	all := slices.Concat(sources.mapping.List(), sources.sink.Notices())
	if unsaved := s.unsaved.Load(); unsaved != nil {
		all = append(all, *unsaved)
	}
	return all
}

func (s *noticeStore) unstoredFields() int {
	sources := s.sources.Load()
	return sources.mapping.Count(notice.UnstoredField) + sources.sink.UnstoredFields()
}

// dismiss ends the lasting notices that have one of the codes, or all of them if no code is given.
func (s *noticeStore) dismiss(ctx context.Context, codes []notice.Code) (ended []notice.Code, err error) {
	sources := s.sources.Load()
	for _, set := range []*notice.Set{sources.mapping, sources.sink.NoticeSet} {
		set.End(func(n notice.Lasting) bool {
			isSelected := len(codes) == 0 || slices.Contains(codes, n.Code)
			if isSelected && !slices.Contains(ended, n.Code) {
				ended = append(ended, n.Code)
			}
			return isSelected
		})
	}
	if len(ended) > 0 {
		s.wasDismissed.Store(true)
	}
	return ended, s.save(ctx)
}

// save writes a log entry only if the notices have changed. It fails only if the log does.
func (s *noticeStore) save(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	sources := s.sources.Load()
	now := noticeRevision{sources, sources.mapping.Revision(), sources.sink.NoticeSet.Revision(), s.refusals.evidence()}
	_, hasOld := sinkstate.Misread.Of(s.lane, s.sink)
	removesOld := hasOld && s.allRun07()
	if !s.isRestored || (now == s.saved && !removesOld) {
		return nil
	}
	notices := storedNotices{Mapping: s.mapping, OfMapping: sources.mapping.Save(), OfSink: sources.sink.NoticeSet.Save(), Refusing: now.refusing}
	before, exists := sinkstate.Notices.Of(s.lane, s.sink)
	reserve := sinkstate.Reserve(len(s.lane.Sinks()))
	if !exists && s.lane.SpareValues() <= 2*reserve { // a healthy sink leaves the last values to warnings
		notices.OfSink = notice.WithoutMemory(notices.OfSink)
	}
	// While the old value exists, even an empty new one says that its evidence of refusals is outdated.
	needsValue := hasOld || !notices.isEmpty()
	if needsValue && !exists && s.lane.SpareValues() <= reserve {
		s.unsaved.Store(&notice.Notice{
			Code: notice.WarningsUnsaved, Message: "new warnings will not survive a restart or a failover, because the lane has no administrative value to spare",
			Next: "Fix their causes now, or move some sinks to another gateway",
		})
		return nil
	}
	s.unsaved.Store(nil)
	text := ""
	if needsValue {
		text = notices.encode()
	}
	if text != before {
		if err := s.set(ctx, sinkstate.Notices.Key(s.sink), text); err != nil {
			return fmt.Errorf("saving the sink's warnings: %w", err)
		}
	}
	if removesOld { // the next call then removes an empty new value
		return s.set(ctx, sinkstate.Misread.Key(s.sink), "")
	}
	s.saved = now
	return nil
}

// savingFirst wraps settle, so that the notices of a batch are durable before the batch is.
func (s *noticeStore) savingFirst(settle sinks.Settle) sinks.Settle {
	return func(ctx context.Context, refused []record.Refusal) error {
		if err := s.save(ctx); err != nil {
			return err
		}
		return settle(ctx, refused)
	}
}
