package intake

import "forebay/internal/record"

// Consuming returns the test for the topics of the log that the receivers select. It returns nil
// for a nil intake.
func (in *Intake) Consuming() func(topic string) bool {
	if in == nil {
		return nil
	}
	selectors := map[string]func(string) bool{}
	for _, s := range in.Sources {
		selectors[s.Prefix()] = s.selector()
	}
	return func(logged string) bool {
		prefix, topic := record.SplitTopic(logged)
		selects, runs := selectors[prefix]
		return runs && selects(topic)
	}
}
