package validate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/base/spelling"
)

// patternCure guesses why a valid pattern selects none of the cluster's topics.
func patternCure(pattern string, topics []string) string {
	if len(topics) == 0 {
		return "Kafka lists none to this user: allow Read on the topics, or make them"
	}
	whole, part := regexp.MustCompile(`^(?:`+pattern+`)$`), regexp.MustCompile(pattern)
	if i := slices.IndexFunc(topics, whole.MatchString); i >= 0 {
		return fmt.Sprintf("it matches %q, which topicsExclude leaves out or a sink writes", topics[i])
	}
	if i := slices.IndexFunc(topics, part.MatchString); i >= 0 {
		return fmt.Sprintf(`it must match a whole name, and matches only a part of %q: add ".*"`, topics[i])
	}
	start, _ := part.LiteralPrefix()
	starts := make([]string, len(topics))
	for i, topic := range topics {
		starts[i] = topic[:min(len(topic), len(start))]
	}
	if similar := spelling.Closest(start, starts); similar != "" && similar != start {
		i := slices.IndexFunc(topics, func(topic string) bool { return strings.HasPrefix(topic, similar) })
		return fmt.Sprintf("did you mean %q, as in %q?", similar, topics[i])
	}
	return "correct topicsPattern. Kafka lists to this user: " + preflight.List(topics)
}
