package batcher

// Notices returns what a sink has to say about its destination, if it has a method for that.
// It adds why the sink cannot gather.
func (b *Batcher) Notices(sink string) (all []string) {
	for _, w := range b.sinks() {
		if w.cfg.Name != sink {
			continue
		}
		if notifier, ok := w.cfg.Sink.(interface{ Notices() []string }); ok {
			all = append(all, notifier.Notices()...)
		}
		if w.gather.tooOld() {
			all = append(all, noticeTooOld)
		}
	}
	return all
}
