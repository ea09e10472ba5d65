package batcher

// notifier is a Sink that can find a danger in its destination.
type notifier interface{ Notices() []string }

// Notices returns what a sink has to say about its destination, if it has a method for that.
// It adds why the sink cannot gather, and a long wait for memory.
func (b *Batcher) Notices(sink string) (all []string) {
	for _, w := range b.sinks() {
		if w.cfg.Name != sink {
			continue
		}
		if sink, ok := w.cfg.Sink.(notifier); ok {
			all = append(all, sink.Notices()...)
		}
		if w.gather.tooOld() {
			all = append(all, noticeTooOld)
		}
		if w.waitsLongForMemory() {
			all = append(all, noticeWaitsForMemory)
		}
	}
	return all
}

// unstoredCounter is a Sink that warns of fields which it does not store.
type unstoredCounter interface{ UnstoredFields() int }

// showUnstored follows each call in which a sink may find such fields, or their columns.
func (w *worker) showUnstored() {
	if sink, ok := w.cfg.Sink.(unstoredCounter); ok {
		w.metrics.set(w.metrics.all.unstored, float64(sink.UnstoredFields()))
	}
}
