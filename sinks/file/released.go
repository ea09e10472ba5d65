package file

import "forebay/sinks"

// These methods exist for compatibility with programs that were written against release 0.2.

// Guarantee returns the guarantee that [Kind] declares.
func (*Sink) Guarantee() sinks.Guarantee { return Kind().Guarantee }

// Destination returns the destination of a sink with this configuration.
func (c *Config) Destination() string { return destinationOf(c.Dir) }
