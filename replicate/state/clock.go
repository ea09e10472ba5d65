package state

// Latest is the later of [State.Clock] and the time of the last cut. A [ClockBack] lowers both.
func (s *State) Latest() int64 { return max(s.clock, s.lastCutAt) }

func (s *State) applyClockBack(e ClockBack) error {
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	if e.From != s.Latest() || e.At >= e.From {
		return refused("cannot set the log's time back from %[2]s to %[3]s: its current time is %[1]s",
			formatTime(s.Latest()), formatTime(e.From), formatTime(e.At))
	}
	s.clock, s.lastCutAt = e.At, min(s.lastCutAt, e.At)
	return nil
}
