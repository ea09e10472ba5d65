package sinks

// PatternSettings is an optional part of Settings, for a kind that can give each topic a place of
// its own. Sinks with different topics may then have the same destination.
type PatternSettings interface {
	// TopicPattern returns the name of those places, such as "kafka_{topic}". It is "" if two
	// topics may get the same place.
	TopicPattern() string
}

// Neighbours lists the configured sinks that have the kind and the TopicPattern of one sink.
// Only the destination can tell which of them write into it.
type Neighbours struct {
	// Self is the name of that sink.
	Self string
	// Apart names the others that have no topic in common with it. Overlapping names the rest.
	Apart, Overlapping []string
}
