package wal

// dirSyncer makes the names of new segments durable while the writer goes on writing. Each store
// has its own, and waits for it before it returns.
type dirSyncer struct {
	sync    func() error // syncs the directory of segments
	durable int          // how many new names are durable
	covered int          // how many will be when the running sync ends
	ended   chan error   // the result of the running sync; nil if none runs
}

// begin starts a sync for the first count new names, which must exist. It does nothing if a sync
// is running or the names are durable.
func (d *dirSyncer) begin(count int) {
	if d.ended != nil || count <= d.durable {
		return
	}
	d.covered, d.ended = count, make(chan error, 1)
	go func(ended chan<- error) { ended <- d.sync() }(d.ended)
}

// wait returns once the first count new names are durable. With a count of 0 it only waits for a
// running sync.
func (d *dirSyncer) wait(count int) error {
	for {
		if d.ended != nil {
			err := <-d.ended
			d.ended = nil
			if err != nil {
				return err
			}
			d.durable = d.covered
		}
		if count <= d.durable {
			return nil
		}
		d.begin(count)
	}
}
