package config

import (
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Sink is the table [sinks.NAME]: the keys that all sinks have, and the table of one kind.
type Sink struct {
	// Topics are routed to this sink. An empty list means all topics.
	Topics []string `toml:"topics"`
	// Receivers narrow the topics to those of some receivers. An empty list means all receivers.
	Receivers []string `toml:"receivers,omitempty"`
	// Delivery is the guarantee. The default is the strongest that the kind can do.
	Delivery string `toml:"delivery"`
	// Refused says what happens to a record that the sink cannot take.
	Refused string `toml:"refused"`
	// RefuseAfter is how long a record may fail with an unknown error, while others pass, before it
	// is refused. With 0 it waits for `forebay sinks skip`.
	RefuseAfter Duration `toml:"refuseAfter,omitempty" since:"0.5"`
	// StartFrom is where a sink begins that is new to the log: oldest, newest or a time.
	StartFrom string `toml:"startFrom" words:"oldest newest"`
	// Backfill gives a new sink the history in Kafka: from the oldest record, or from a time.
	Backfill string `toml:"backfill,omitempty" words:"oldest" since:"0.5"`
	// Timeout bounds one attempt. Waiting for records, earlier batches or MaxRate does not count.
	Timeout Duration `toml:"timeout"`
	// MaxRate caps the records per second that the sink gets from all lanes. 0 means no cap.
	MaxRate int64 `toml:"maxRate"`
	// Backpressure says whether the intake follows this sink, if receiver.backpressure is enabled.
	Backpressure bool `toml:"backpressure"`
	// Audit says whether the continuous audit verifies this sink, if audit.enabled is true. Set it to
	// false if consumers remove or change the sink's data.
	Audit bool `toml:"audit" since:"0.6"`
	// Acknowledge lists the codes of warnings that the operator accepts for this sink. The status still
	// shows those warnings, but not as problems.
	Acknowledge []string `toml:"acknowledge,omitempty" since:"0.7"`
	// ExpiresAfter declares that something else removes the sink's rows or files at this age. The audit
	// then ignores older records, and repairs do not redeliver them. Forebay itself deletes nothing.
	ExpiresAfter Duration `toml:"expiresAfter,omitempty" since:"0.7"`
	// ExpiresBy names the column whose time determines that age. The default is the record's timestamp.
	ExpiresBy string `toml:"expiresBy,omitempty" since:"0.7"`
	// Gather is nil unless the file or the kind asks for it. See Gathering.
	Gather *Gather `toml:"gather" since:"0.4"`
	// CatchUp says whether a sink that is behind gets the waiting batches in runs or as single
	// batches. The default depends on the kind. See CatchesUpInRuns.
	CatchUp string `toml:"catchUp,omitempty" since:"0.6"`
	// Concurrency is how many batches of a lane the sink works on at a time.
	Concurrency int            `toml:"concurrency"`
	Speculation Speculation    `toml:"speculation"`
	Backoff     Backoff        `toml:"backoff"`
	Mapping     *sinks.Mapping `toml:"mapping"`

	// Tables are the kinds' tables that the file gives for this sink. A valid sink has one.
	Tables []Table `toml:"-"`
	// WritesFirst and OmitsEmptyBatches are those of the sink's kind.
	WritesFirst       bool `toml:"-"`
	OmitsEmptyBatches bool `toml:"-"`
	// CatchesUpInRuns is true if the sink's kind can do that, and CatchUp allows it.
	CatchesUpInRuns bool `toml:"-"`
	// IsAudited is true if both audit.enabled and Audit are.
	IsAudited bool `toml:"-"`
	// Secrets are the secrets of the kind's table that came from files.
	Secrets FileSecrets `toml:"-"`
	// Senders is the result of [Config.LetterSenders].
	Senders []string `toml:"-"`
	// Neighbours is nil unless the sink gives each topic a place of its own. Its lists are sorted.
	Neighbours *sinks.Neighbours `toml:"-"`
	// Fetched is the compiled Mapping, with the columns of its schema if it has one. It is nil in a
	// File, and is set in a copy from which one sink is built.
	Fetched sinks.Mapper `toml:"-"`
}

// Table is the table of one kind of sink.
type Table struct {
	// Kind is the name of the kind.
	Kind     string
	Settings sinks.Settings
}

// Backoff bounds the wait between two attempts. The wait has jitter.
type Backoff struct {
	Initial Duration `toml:"initial"`
	Max     Duration `toml:"max"`
}

func defaultSink() Sink {
	return Sink{
		Refused:   "block",
		StartFrom: "oldest",
		Timeout:   Duration(5 * time.Minute),
		Backoff:   Backoff{Initial: Duration(retry.SinkInitial), Max: Duration(retry.SinkMax)},

		Backpressure: true,
		Audit:        true,
		Concurrency:  1,
		Speculation:  defaultSpeculation(),
	}
}

// Kind returns the name of the sink's kind, or "" if it has none.
func (s Sink) Kind() string { return s.table().Kind }

// Settings returns the table of the sink's kind, or nil if it has none.
func (s Sink) Settings() sinks.Settings { return s.table().Settings }

// Place says where the sink's destination lies. It is zero if the sink has no kind.
func (s Sink) Place() sinks.Place {
	if settings := s.Settings(); settings != nil {
		return settings.Place()
	}
	return sinks.Place{}
}

func (s Sink) table() Table {
	if len(s.Tables) == 0 {
		return Table{}
	}
	return s.Tables[0]
}

// kindList holds the kinds of sink that a configuration may use. It is never empty.
type kindList []sinks.Kind

// named returns the kind with this name, which must be in the list.
func (l kindList) named(name string) sinks.Kind {
	return l[slices.IndexFunc(l, func(k sinks.Kind) bool { return k.Name == name })]
}

func (l kindList) names() []string {
	names := make([]string, len(l))
	for i, kind := range l {
		names[i] = kind.Name
	}
	return names
}

// guarantee returns the strongest delivery of the kind with this name.
func (l kindList) guarantee(name string) sinks.Guarantee { return l.named(name).Guarantee }

// tables lists the table of each kind under a sink, for a message. The conjunction stands before
// the last one.
func (l kindList) tables(sink, conjunction string) string {
	var list strings.Builder
	for i, kind := range l {
		switch i {
		case 0:
		case len(l) - 1:
			list.WriteString(" " + conjunction + " ")
		default:
			list.WriteString(", ")
		}
		list.WriteString("[" + sink + "." + kind.Name + "]")
	}
	return list.String()
}

// fillSinks sets the default of delivery, which depends on the kind.
func (c *Config) fillSinks(kinds kindList) {
	for name, sink := range c.Sinks {
		if sink.Delivery == "" && sink.Kind() != "" {
			sink.Delivery = kinds.guarantee(sink.Kind()).String()
			c.Sinks[name] = sink
		}
	}
}

func (c *Config) validateSinks(known Kinds, report Report) {
	kinds := known.list
	if len(c.Sinks) == 0 {
		report("sinks", "no sink is configured: add at least one, such as [sinks.files] with [sinks.files.%s]", kinds[0].Name)
	}
	feeders := c.Feeders()
	tables := newTableValidator(feeders, known)
	for _, name := range slices.Sorted(maps.Keys(c.Sinks)) {
		sink, report := c.Sinks[name], report.Under("sinks."+name)
		sink.validateKind(name, kinds, report)
		c.validateRefused(name, report)
		c.validateBackfill(name, feeders, report)
		c.validateRoutes(sink, report)
		sink.validateCommonKeys(report)
		sink.validatePace(kinds, report)
		sink.validateGather(kinds, report)
		sink.validateCatchUp(report)
		setup := c.setupOf(sink)
		setup.OnlyPosts = feeders.getsOnlyPosts(name)
		for _, table := range sink.Tables {
			tables.validate(table, setup, report.Under(table.Kind))
		}
		if setup.Cluster && setup.Delivery == sinks.ExactlyOnce {
			sink.validateShared(kinds, report)
		}
	}
}

// maxSafeSinks leaves each sink three of a lane's 1,024 administrative values, which is what it needs
// while its destination is unreachable. The rest are for the receivers.
const maxSafeSinks = 330

func (f *File) warnOfTooManySinks(report Report) {
	if len(f.Sinks) > maxSafeSinks {
		report("sinks", "with %d sinks, a lane may be unable to start while their destinations are unreachable, because it can store only a limited amount of state about sinks: "+
			`use at most %d, for example by replacing several SQL sinks with one that has table = "{topic}"`, len(f.Sinks), maxSafeSinks)
	}
}

// setupOf collects what the rules of a sink's kind may depend on.
func (c *Config) setupOf(sink Sink) sinks.Setup {
	setup := sinks.Setup{Cluster: c.SeveralNodes()}
	setup.Delivery, _ = sinks.ParseGuarantee(sink.Delivery) // validateKind reports a wrong one
	if sink.Mapping != nil {
		setup.Mapping = *sink.Mapping
	}
	return setup
}

// validateKind checks the sink's name, that it has one kind, and that the kind suits the delivery.
func (s Sink) validateKind(name string, kinds kindList, report Report) {
	if !validName.MatchString(name) {
		report("", "a sink name "+nameRule)
	}
	var given []string
	for _, table := range s.Tables {
		given = append(given, table.Kind)
	}
	switch {
	case len(given) == 0:
		report("", "the sink's kind is not specified: add one of %s", kinds.tables("sinks."+name, "or"))
	case len(given) > 1:
		report("", "a sink can have only one kind, but this one has %s: keep one of them", strings.Join(given, " and "))
	}
	if s.Mapping != nil && s.Mapping.Each != "" && len(given) > 0 && !kinds.named(s.Kind()).TypedRows {
		report("mapping.each", "sink kind %s supports only one row per record: remove mapping.each", s.Kind())
	}
	if len(given) > 0 && kinds.named(s.Kind()).WritesFirst && s.Delivery == sinks.AtMostOnce.String() {
		report("delivery", "sink kind %s does not support at-most-once delivery, because it detects refused records only by writing them: remove this key", s.Kind())
	}
	if s.Delivery != "" { // a sink without a kind has no default
		setting.OneOf(report, "delivery", s.Delivery, "at-most-once", "at-least-once", "exactly-once")
	}
	if wanted, err := sinks.ParseGuarantee(s.Delivery); err == nil && len(given) > 0 {
		if strongest := kinds.guarantee(s.Kind()); wanted > strongest {
			report("delivery", "sink kind %s does not support %s delivery; its strongest guarantee is %s", s.Kind(), wanted, strongest)
		}
	}
}

func (s Sink) validateCommonKeys(report Report) {
	if _, timed := s.StartTime(time.Now()); !timed && s.StartFrom != "oldest" && s.StartFrom != "newest" {
		report("startFrom", "invalid value %q: expected oldest, newest, %s", s.StartFrom, setting.TimeForms)
	}
	setting.Within(report, "timeout", s.Timeout, Duration(time.Second), Duration(24*time.Hour), "1s", "24h")
	setting.Within(report, "backoff.initial", s.Backoff.Initial, Duration(time.Millisecond), s.Backoff.Max, "1ms", "backoff.max")
	setting.Within(report, "backoff.max", s.Backoff.Max, Duration(10*time.Millisecond), Duration(time.Hour), "10ms", "1h")
	s.validateAcknowledge(report)
	s.validateExpiry(report)
}

// validateShared refuses exactly-once in a cluster if each node has a destination of its own.
// After a fail-over, the new leader would not see what the old one wrote.
func (s Sink) validateShared(kinds kindList, report Report) {
	for _, table := range s.Tables {
		place := table.Settings.Place()
		if place.Shared || kinds.guarantee(table.Kind) != sinks.ExactlyOnce {
			continue // validateKind reports a kind that can never do exactly-once
		}
		report(table.Kind, "exactly-once delivery in a cluster requires a shared destination, "+
			"because after a failover another node would write the batch again to its own disk: "+
			`set shared = true if %s, or delivery = "at-least-once" if each node has its own`, place.SharedIf)
		return
	}
}

// StartTime returns the time of StartFrom, or false if that is no time.
func (s Sink) StartTime(now time.Time) (time.Time, bool) {
	at, err := setting.ParseTime(s.StartFrom, now)
	return at, err == nil
}
