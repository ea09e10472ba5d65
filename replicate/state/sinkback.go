package state

import "slices"

func (s *State) applySinkBack(e SinkBack) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	k, err := s.sink(e.Name)
	if err != nil {
		return err
	}
	if k.cursor != e.Cursor {
		return refused("the next batch for sink %q is %d, not %d", e.Name, k.cursor, e.Cursor)
	}
	if k.detached {
		return errDetached(k)
	}
	if e.To < k.joined {
		return refused("cannot rewind sink %[1]q to batch %[3]d: the records before batch %[2]d were backfilled from Kafka", e.Name, k.joined, e.To)
	}
	if e.To >= e.Cursor {
		return refused("cannot rewind sink %q from batch %d to batch %d", e.Name, e.Cursor, e.To)
	}
	if released := s.Released(); e.To <= released {
		if len(s.batches) == 0 {
			return refused("batch %d has been released, and the log contains no other batches", e.To)
		}
		return refused("batch %d has been released; the oldest batch in the log is %d", e.To, released+1)
	}
	s.left.put(k.cursor, k.name, k.excluded)
	k.delivered = e.To - 1
	if i := s.batchIndex(e.To); i > 0 {
		k.delivered = s.batches[i-1].seq
	}
	for i := s.batchIndex(e.To); i < s.batchIndex(k.cursor); i++ {
		b := &s.batches[i]
		if at, found := b.doneAt(k.name); found {
			b.dones = slices.Delete(b.dones, at, at+1)
		}
	}
	k.cursor = s.After(e.To - 1)
	k.excluded = s.left.take(k.cursor, k.name)
	s.left.prune(s.isUnderWay)
	s.advanceClock(e.At)
	return nil
}

func (s *State) applySinkPlace(e SinkPlace) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	k, err := s.sink(e.Name)
	if err != nil {
		return err
	}
	if k.destination != e.From {
		return refused("sink %q writes to %q, not to %q", e.Name, k.destination, e.From)
	}
	if e.Generation != k.generation+1 {
		return refused("sink %q is at generation %d, so its next generation cannot be %d", e.Name, k.generation, e.Generation)
	}
	k.destination, k.generation = e.To, e.Generation
	s.advanceClock(e.At)
	return nil
}
