package sinkbuild

import "forebay/sinks"

// Sink is a kind's value, with its optional parts in five groups. Each group adapts the interfaces
// that a sink may implement, and supplies the behavior of a sink that does not. The rest of the
// gateway uses only these groups, and never asserts the type of a sink.
type Sink struct {
	sinks.Sink
	Delivery    Delivery
	Ownership   Ownership
	Repair      Repair
	ReadBack    ReadBack
	Diagnostics Diagnostics
}

// Describe finds the optional parts of a kind's value.
func Describe(sink sinks.Sink) *Sink {
	return &Sink{
		Sink:        sink,
		Delivery:    deliveryOf(sink),
		Ownership:   ownershipOf(sink),
		Repair:      repairOf(sink),
		ReadBack:    readBackOf(sink),
		Diagnostics: diagnosticsOf(sink),
	}
}

// Rewindable reports whether the destination can accept a batch a second time.
func (s *Sink) Rewindable(exactlyOnce bool) bool {
	keepsNoMarks := s.Ownership.Claimant == nil && !exactlyOnce
	return s.Repair.Forgets || keepsNoMarks
}
