package config

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// wholeName compiles an expression that must match a whole name, as Kafka's clients require.
func wholeName(pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil { // "a)|(b" would compile once wrapped
		return nil, err
	}
	return regexp.Compile(`^(?:` + pattern + `)$`)
}

// Matcher returns a function that tells whether TopicsPattern selects a topic and TopicsExclude
// does not. It is safe for concurrent use.
func (k *Kafka) Matcher() func(topic string) bool {
	none := func(string) bool { return false }
	if k.TopicsPattern == "" {
		return none
	}
	include, err := wholeName(k.TopicsPattern)
	if err != nil {
		return none
	}
	var exclude []*regexp.Regexp
	for _, pattern := range k.TopicsExclude {
		if compiled, err := wholeName(pattern); err == nil { // validate has reported the others
			exclude = append(exclude, compiled)
		}
	}
	return func(topic string) bool {
		return include.MatchString(topic) &&
			!slices.ContainsFunc(exclude, func(e *regexp.Regexp) bool { return e.MatchString(topic) })
	}
}

// Selects tells whether the table names a topic, or its pattern matches it.
func (k *Kafka) Selects(topic string) bool {
	return slices.Contains(k.Topics, topic) || k.Matcher()(topic)
}

// SinkTopics lists the topics that the sinks write on a receiver's brokers, as far as the
// configuration shows them.
func (c *Config) SinkTopics(k *Kafka) []string {
	var topics []string
	for _, sink := range c.Sinks {
		if writer, ok := sink.Settings().(sinks.TopicSettings); ok {
			topics = append(topics, writer.TopicsOn(k.Brokers, sink.Mapping)...)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

func (k *Kafka) validateSelection(report Report) {
	if len(k.Topics) == 0 && k.TopicsPattern == "" {
		report("topics", `%v, such as ["user-behavior-topic"]`, setting.ErrRequired)
	}
	validateTopics(k.Topics, report)
	validatePattern("topicsPattern", k.TopicsPattern, report)
	for _, pattern := range k.TopicsExclude {
		validatePattern("topicsExclude", pattern, report)
	}
	if len(k.TopicsExclude) > 0 && k.TopicsPattern == "" {
		report("topicsExclude", "requires topicsPattern")
	}
}

// globStar matches a star as a shell uses it, in "orders-*". As a regular expression, that would
// select none of the topics that were meant, or exclude none.
var globStar = regexp.MustCompile(`(^|[-_]|\\\.)\*`)

func validatePattern(key, pattern string, report Report) {
	_, err := wholeName(pattern)
	var bad *syntax.Error
	switch {
	case globStar.MatchString(pattern):
		report(key, `%q looks like a glob, but is interpreted as a regular expression: use ".*" to match any text, as in "orders-.*"`, pattern)
	case strings.Contains(pattern, "(?!") || strings.Contains(pattern, "(?<!"):
		report(key, "%q uses a lookahead or lookbehind, which Go's regular expressions do not support: list the topics to exclude in topicsExclude instead", pattern)
	case errors.As(err, &bad):
		report(key, "invalid regular expression %q: %s", pattern, bad.Code)
	}
}

// StartTime returns the time of StartFrom, or zero if StartFrom is not a time. A date alone is
// midnight in UTC.
func (k *Kafka) StartTime() time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04Z07:00", time.DateOnly} {
		if at, err := time.Parse(layout, strings.ToUpper(k.StartFrom)); err == nil {
			return at
		}
	}
	return time.Time{}
}

func (k *Kafka) validateStart(report Report) {
	switch at := k.StartTime(); {
	case at.Year() >= 1971:
	case !at.IsZero():
		report("startFrom", `%q is before 1971: use "earliest" instead`, k.StartFrom)
	case strings.ContainsAny(k.StartFrom, "0123456789"):
		report("startFrom", `invalid time %q: expected a date, or a time with a time zone, such as "2026-03-01T12:00:00Z"`, k.StartFrom)
	case k.StartFrom != "earliest" && k.StartFrom != "latest":
		report("startFrom", `invalid value %q: expected earliest, latest, or a time such as "2026-03-01T12:00:00Z"`, k.StartFrom)
	}
}
