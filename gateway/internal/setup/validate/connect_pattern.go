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
		return "no topics are visible to this Kafka user; grant the user Read on the topics, or create them"
	}
	whole, part := regexp.MustCompile(`^(?:`+pattern+`)$`), regexp.MustCompile(pattern)
	if i := slices.IndexFunc(topics, whole.MatchString); i >= 0 {
		return fmt.Sprintf("the pattern matches %q, but topicsExclude excludes that topic or a sink writes to it", topics[i])
	}
	if i := slices.IndexFunc(topics, part.MatchString); i >= 0 {
		return fmt.Sprintf(`the pattern must match the entire topic name, but matches only part of %q; add ".*"`, topics[i])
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
	return "correct topicsPattern. The topics visible to this Kafka user are: " + preflight.List(topics)
}
