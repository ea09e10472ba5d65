package batcher

import (
	"context"

	"forebay/internal/notice"
)

// warner is a Sink that reports notices.
type warner interface {
	ListNotices() []notice.Notice
	DismissNotices(ctx context.Context, codes []notice.Code) (ended []notice.Code, err error)
}

// notifier is the released form of a warner, whose notices have no codes.
type notifier interface{ Notices() []string }

// Warnings returns the notices of a sink. It adds why the sink cannot gather, and a long wait for
// memory.
func (b *Batcher) Warnings(sink string) (all []notice.Notice) {
	for _, w := range b.sinks() {
		if w.cfg.Name != sink {
			continue
		}
		switch sink := w.cfg.Sink.(type) {
		case warner:
			all = sink.ListNotices()
		case notifier:
			all = notice.FromTexts(sink.Notices())
		}
		if w.gather.tooOld() {
			all = append(all, notice.Notice{Code: notice.GatherUnavailable, Message: noticeTooOld})
		}
		if w.waitsLongForMemory() {
			all = append(all, notice.Notice{Code: notice.WaitingForMemory, Message: noticeWaitsForMemory})
		}
	}
	return all
}

// Notices returns the texts of [Batcher.Warnings].
func (b *Batcher) Notices(sink string) []string { return notice.Texts(b.Warnings(sink)) }

// Dismiss ends the lasting notices of a sink that have one of the codes, or all of them if no code is
// given. It returns the codes of those that it has ended.
func (b *Batcher) Dismiss(ctx context.Context, sink string, codes []notice.Code) (ended []notice.Code, err error) {
	for _, w := range b.sinks() {
		if warner, ok := w.cfg.Sink.(warner); ok && w.cfg.Name == sink {
			defer w.showUnstored()
			return warner.DismissNotices(ctx, codes)
		}
	}
	return nil, nil
}

// unstoredCounter is a Sink that warns of fields which it does not store.
type unstoredCounter interface{ UnstoredFields() int }

// showUnstored follows each call in which a sink may find such fields, or their columns.
func (w *worker) showUnstored() {
	if sink, ok := w.cfg.Sink.(unstoredCounter); ok {
		w.metrics.set(w.metrics.all.unstored, float64(sink.UnstoredFields()))
	}
}
