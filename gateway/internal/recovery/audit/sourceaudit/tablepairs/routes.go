// Package tablepairs determines which table of a source database a sink copies into which table, and
// how their keys and columns correspond. It asks the sink's own mapping wherever it can, with real
// events from Kafka and with made-up ones. What it cannot compare, it reports with a reason.
package tablepairs

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/internal/record"
)

// route is the way of one source table's events into a table of the copy.
type route struct {
	topic  string
	origin changefeed.Origin
	// entry is nil if the source has no such table.
	entry *dbengine.Entry
	// sample is a real event, or nil if Kafka has none. keyNames are the fields of its key.
	sample   *record.Record
	keyNames []string
	// isGuess is true if neither an event nor a topic shows that the table is captured.
	isGuess bool
}

func (r *route) name() dbengine.Name {
	if r.origin.Schema == "" {
		return dbengine.Name{Schema: r.origin.Database, Table: r.origin.Table}
	}
	return dbengine.Name{Schema: r.origin.Schema, Table: r.origin.Table}
}

// finder collects the routes of a sink.
type finder struct {
	*Config
	database string
	entries  []dbengine.Entry
	routes   []*route
}

func (f *finder) find(ctx context.Context) (err error) {
	if f.database, f.entries, err = f.Source.List(ctx, f.Source); err != nil {
		return err
	}
	partitions, err := f.Feed.Partitions(ctx)
	for i := 0; i < len(partitions) && err == nil; i++ {
		err = f.Feed.Tail(ctx, &partitions[i], f.addEvent)
	}
	for _, topic := range f.Feed.Topics() {
		f.addTopic(topic)
	}
	f.findEntries()
	f.addGuesses()
	return err
}

func (f *finder) addEvent(rec *record.Record, e *changefeed.Event) {
	origin := e.Origin
	if origin.Table == "" {
		origin = f.originOfTopic(rec.Topic)
	}
	isKnown := slices.ContainsFunc(f.routes, func(r *route) bool { return r.topic == rec.Topic && r.origin == origin })
	if isKnown {
		return
	}
	sample := *rec
	sample.Key, sample.Value, sample.Headers = bytes.Clone(rec.Key), bytes.Clone(rec.Value), nil
	f.routes = append(f.routes, &route{topic: rec.Topic, origin: origin, sample: &sample, keyNames: e.KeyNames})
}

// addTopic adds the route of a topic whose events have expired.
func (f *finder) addTopic(topic string) {
	hasRoute := slices.ContainsFunc(f.routes, func(r *route) bool { return r.topic == topic })
	if origin := f.originOfTopic(topic); !hasRoute && origin.Table != "" {
		f.routes = append(f.routes, &route{topic: topic, origin: origin})
	}
}

// originOfTopic returns the table for which Debezium would choose the name of a topic, or zero.
func (f *finder) originOfTopic(topic string) changefeed.Origin {
	_, name := record.SplitTopic(topic)
	for i := range f.entries {
		if connector, ok := strings.CutSuffix(name, topicSuffix(f.entries[i].Name)); ok {
			return f.originOf(connector, &f.entries[i])
		}
	}
	return changefeed.Origin{}
}

// topicSuffix replaces the characters that Kafka does not allow in a topic, as Debezium does.
func topicSuffix(name dbengine.Name) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", r) {
			return r
		}
		return '_'
	}, "."+name.String())
}

func (f *finder) originOf(connector string, entry *dbengine.Entry) changefeed.Origin {
	if f.Kind == dbengine.MySQL {
		return changefeed.Origin{Connector: connector, Database: entry.Schema, Table: entry.Table}
	}
	return changefeed.Origin{Connector: connector, Database: f.database, Schema: entry.Schema, Table: entry.Table}
}

// findEntries accepts another database of a MySQL server only from a connector that also reads the
// DSN's database, because any other connector may read another server.
func (f *finder) findEntries() {
	isOurs := map[string]bool{}
	for _, r := range f.routes {
		isOurs[r.origin.Connector] = isOurs[r.origin.Connector] || r.origin.Database == f.database
	}
	for _, r := range f.routes {
		i := slices.IndexFunc(f.entries, func(e dbengine.Entry) bool { return f.originOf(r.origin.Connector, &e) == r.origin })
		if i >= 0 && isOurs[r.origin.Connector] {
			r.entry = &f.entries[i]
		}
	}
}

// addGuesses adds a route for each other table whose events the sink would receive. Such a table may
// have had no rows so far, or may share a topic with other tables.
func (f *finder) addGuesses() {
	known := slices.DeleteFunc(slices.Clone(f.routes), func(r *route) bool { return r.entry == nil })
	for i := range f.entries {
		entry := &f.entries[i]
		isRouted := slices.ContainsFunc(known, func(r *route) bool { return sharesRows(r.entry, entry) })
		if isRouted || entry.IsElsewhere {
			continue
		}
		for _, like := range known {
			topic := like.topic
			if prefix, isOwnTopic := strings.CutSuffix(topic, topicSuffix(like.entry.Name)); isOwnTopic {
				topic = prefix + topicSuffix(entry.Name)
			}
			if f.Feed.Include(topic) {
				f.routes = append(f.routes, &route{topic: topic, origin: f.originOf(like.origin.Connector, entry), entry: entry, isGuess: true})
				break
			}
		}
	}
}

// sharesRows reports whether two tables are the same, or one is a partition of the other.
func sharesRows(a, b *dbengine.Entry) bool {
	return a.Name == b.Name || a.Root == b.Name || b.Root == a.Name
}
