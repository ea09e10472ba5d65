package stdout

import "forebay/sinks"

// These methods stay for programs that were written against release 0.2.

// Guarantee returns the guarantee that [Kind] declares.
func (*Sink) Guarantee() sinks.Guarantee { return Kind().Guarantee }
