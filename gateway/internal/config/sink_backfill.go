package config

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/record"
)

// ParseBackfill reads "oldest", which gives the zero time, or a time that is not in the future.
func ParseBackfill(text string, now time.Time) (time.Time, error) {
	if text == "oldest" {
		return time.Time{}, nil
	}
	at, err := setting.ParseTime(text, now)
	switch {
	case err != nil:
		return at, fmt.Errorf("invalid backfill start %q: expected oldest, %s", text, setting.TimeForms)
	case at.After(now):
		return at, fmt.Errorf("%q is in the future", text)
	case at.UnixMilli() <= 0: // Kafka gives such numbers other meanings
		return time.Time{}, nil
	}
	return at.UTC(), nil
}

// LetterSenders lists the sinks that send their dead letters to a sink.
func (c *Config) LetterSenders(sink string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Sinks)), func(name string) bool {
		target, sends := c.Sinks[name].target()
		return !sends || target != sink
	})
}

// TakesPosts tells whether an HTTP receiver can give a sink records.
func (c *Config) TakesPosts(sink string) bool {
	selectors := c.Sinks[sink].Selectors()
	return !c.LettersOnly(sink) && slices.ContainsFunc(c.HTTPSources(), func(from Source) bool { return from.Feeds(selectors) })
}

// validateBackfill refuses the key for a sink with records that Kafka does not have.
func (c *Config) validateBackfill(name string, report Report) {
	s := c.Sinks[name]
	if s.Backfill == "" {
		return
	}
	_, err := ParseBackfill(s.Backfill, time.Now())
	switch senders := c.LetterSenders(name); {
	case err != nil:
		report("backfill", "%v", err)
	case s.StartFrom != "oldest":
		report("backfill", "cannot be combined with startFrom, because both specify where the sink starts: remove one of them")
	case len(senders) > 0:
		report("backfill", "cannot backfill this sink, because it receives the dead letters of sink %q, which are not in Kafka: remove this key", senders[0])
	case c.TakesPosts(name):
		report("backfill", "this sink also receives records over HTTP, and would miss them during a backfill: "+
			"restrict it to Kafka topics or receivers, for example with receivers = [%q]. If the backfill has already finished, remove this key", record.DefaultReceiver)
	}
}
