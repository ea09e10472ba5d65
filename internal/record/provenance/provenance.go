// Package provenance tells a sink where the records of a batch come from, which the sink must know
// before it applies a record that affects the rows of other keys. The facts travel in the context
// of a delivery or a dry run, so they are not part of the public contract for sinks.
package provenance

import "context"

type (
	lettersKey     struct{}
	topicsKey      struct{}
	redeliveredKey struct{}
)

// WithLetters returns a context in which [IsLetter] reads *isLetter. The caller updates that
// variable before it passes on each record, on the goroutine that receives the record.
func WithLetters(ctx context.Context, isLetter *bool) context.Context {
	return context.WithValue(ctx, lettersKey{}, isLetter)
}

// IsLetter reports whether the current record is a redriven record or a dead letter, which arrives
// after newer records of its partition.
func IsLetter(ctx context.Context) bool {
	isLetter, ok := ctx.Value(lettersKey{}).(*bool)
	return ok && *isLetter
}

// Topic describes a topic that a sink receives.
type Topic struct {
	// Name is as in record.Record.Topic.
	Name       string
	Partitions int32
	// Posted is true if the topic belongs to an HTTP receiver. It then has a partition for each lane.
	Posted bool
}

// FindTopics asks the receivers about one topic, or about all topics of the sink if name is "".
// It omits the topics that do not exist.
type FindTopics func(ctx context.Context, name string) ([]Topic, error)

// WithTopics returns a context in which [TopicFinder] returns find.
func WithTopics(ctx context.Context, find FindTopics) context.Context {
	return context.WithValue(ctx, topicsKey{}, find)
}

// TopicFinder returns the function of [WithTopics], or nil.
func TopicFinder(ctx context.Context) FindTopics {
	find, _ := ctx.Value(topicsKey{}).(FindTopics)
	return find
}

// WithRedelivered returns a context in which [IsRedelivered] calls isRedelivered.
func WithRedelivered(ctx context.Context, isRedelivered func(topic string) bool) context.Context {
	return context.WithValue(ctx, redeliveredKey{}, isRedelivered)
}

// IsRedelivered reports, during the opening that resumes a rewind or a backfill, whether that includes
// a topic. An operator can limit both to some of the sink's topics.
func IsRedelivered(ctx context.Context, topic string) bool {
	isRedelivered, ok := ctx.Value(redeliveredKey{}).(func(string) bool)
	return !ok || isRedelivered(topic)
}
