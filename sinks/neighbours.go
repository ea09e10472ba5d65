package sinks

// PatternSettings is an optional interface for the [Settings] of a kind that can store each topic
// separately, for example in its own table. Sinks that receive different topics may then share a
// destination.
type PatternSettings interface {
	// TopicPattern returns the pattern that names the location of each topic, such as
	// "kafka_{topic}". It returns "" if two topics may be stored in the same location.
	TopicPattern() string
}

// Neighbours lists the configured sinks that have the same kind and the same TopicPattern as a
// given sink. The configuration does not show which of them write to the same destination; only the
// destination itself can determine that.
type Neighbours struct {
	// Self is the name of the given sink.
	Self string
	// Apart lists the other sinks that have no topic in common with Self. Overlapping lists the
	// remaining ones.
	Apart, Overlapping []string
}
