package status

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node/inforce"
	"forebay/internal/api"
	"forebay/internal/base/setting"
)

var filledColumns = forward.New("filledColumns", laneReader.filledColumns)

// shownSink has a sink's settings as the file spells them, with their references.
type shownSink struct {
	config.ShownSink
	name     string
	settings *config.Sink
	// file is the configuration that has the settings, which a resume may have loaded after the others.
	file *config.File
}

func showSink(setup *inforce.Setup, name string) shownSink {
	remap := setup.Versions[name].Remap.Load()
	file := cmp.Or(remap.File, setup.File)
	return shownSink{file.ShowSink(name), name, remap.Settings, file}
}

// text returns the value of a key in the section for the sink's kind, or "" unless that is a string.
func (s shownSink) text(key string, scrub func(string) string) string {
	for _, k := range s.Table {
		if k.Key == key {
			text, _ := strconv.Unquote(scrub(k.Value))
			return text
		}
	}
	return ""
}

func (p pagePorts) Sinks() api.SinkSummaries {
	setup := p.inForce.Setup()
	all := api.SinkSummaries{Sinks: []api.SinkSummary{}}
	scrubbers := map[*config.File]func(string) string{}
	for _, name := range slices.Sorted(maps.Keys(setup.Versions)) {
		shown := showSink(setup, name)
		if scrubbers[shown.file] == nil {
			scrubbers[shown.file] = config.Scrubber(shown.file)
		}
		all.Sinks = append(all.Sinks, p.summary(setup, shown, scrubbers[shown.file]))
	}
	return all
}

func (p pagePorts) summary(setup *inforce.Setup, shown shownSink, scrub func(string) string) api.SinkSummary {
	name, c := shown.name, shown.settings
	s := api.SinkSummary{
		Name: name, Kind: c.Kind(), Destination: shown.text(c.Place().Key, scrub),
		Topics: append([]string{}, c.Selectors()...), LettersOnly: setup.File.LettersOnly(name),
	}
	if c.Place().Key != "table" {
		s.Within = cmp.Or(shown.text("table", scrub), shown.text("prefix", scrub))
	}
	if s.Destination == "" || s.Destination == setting.Redacted || strings.Contains(s.Destination, "${") {
		s.Destination = scrub(p.recordedDestination(name))
	}
	host, database := p.server(name)
	s.Host, s.Database = scrub(host), scrub(database)
	return s
}

func (p pagePorts) Sink(ctx context.Context, name string) (api.SinkSetup, error) {
	setup := p.inForce.Setup()
	if setup.Versions[name] == nil {
		return api.SinkSetup{}, forward.Refuse(api.ErrNotFound, "sink %q is not configured", name)
	}
	shown := showSink(setup, name)
	c, scrub := shown.settings, config.Scrubber(shown.file)
	s := api.SinkSetup{
		SinkSummary: p.summary(setup, shown, scrub), Delivery: c.Delivery, Refused: c.Refused, LettersFrom: setup.File.LetterSenders(name),
		Settings: []api.Setting{}, Mapping: []api.Setting{}, Columns: p.columns(ctx, name, c, shown.ShownSink),
	}
	if gather := c.Gathering().Time; gather > 0 {
		s.Gather = gather.String()
	}
	for _, k := range shown.Table {
		s.Settings = append(s.Settings, api.Setting{Key: k.Key, Value: scrub(k.Value)})
	}
	for _, k := range shown.Mapping {
		s.Mapping = append(s.Mapping, api.Setting(k))
	}
	return s, nil
}

var (
	// fingerprintHost matches the server in the destination fingerprint of a sink. The
	// fingerprints are stored in the log, so their format does not change. Those of SQL sinks omit
	// the server, because a failover can change its address.
	fingerprintHost = regexp.MustCompile(`^(?:(?:clickhouse:)?\w+://|(?:azure|gcs|hdfs|iceberg|opensearch|s3):)([^/?@]+)(?:/|$)`)
	// dsnSyntax matches the separators of connection strings. If a DSN is written in another
	// driver's syntax, such as "host=db;pwd=x", the password can end up in the host or database.
	dsnSyntax = regexp.MustCompile(`[=;&?@]`)
)

// server returns the host and database that a sink writes to, even if the configuration specifies
// them inside a secret or through a reference. A value that is unknown or does not apply is "".
func (p pagePorts) server(name string) (host, database string) {
	if s, known := p.routing.current().servers()[name]; known {
		if dsnSyntax.MatchString(s.hosts + s.database) {
			return "", ""
		}
		return s.hosts, s.database
	}
	if found := fingerprintHost.FindStringSubmatch(p.recordedDestination(name)); found != nil {
		return found[1], ""
	}
	return "", ""
}

// recordedDestination is what the sink has told the log. That holds no secret, but may end in the
// digest of one, which is left out.
func (p pagePorts) recordedDestination(name string) string {
	for _, local := range p.lanes.All() {
		if l, _ := local.View(); l != nil {
			state, _ := l.Sink(name)
			destination, _, _ := strings.Cut(state.Destination, "#")
			return destination
		}
	}
	return ""
}

// columns lists the mapping's own columns, and then those that a schema or the destination adds.
// A registry or a leader that does not answer in time adds none.
func (p pagePorts) columns(ctx context.Context, name string, c *config.Sink, shown config.ShownSink) []api.Column {
	ctx, cancel := context.WithTimeout(ctx, p.lanes.AskTimeout())
	defer cancel()
	all, seen := []api.Column{}, map[string]bool{}
	add := func(column api.Column) {
		if !seen[column.Name] {
			all, seen[column.Name] = append(all, column), true
		}
	}
	for _, column := range shown.Columns {
		add(api.Column{Name: column.Name, From: api.ColumnFromMapping, Value: column.Value, Type: column.Type, Unit: string(column.Unit)})
	}
	if c.Mapping != nil && c.Mapping.Schema != nil {
		names, _ := p.records.Columns(ctx, name)
		for _, column := range names {
			add(api.Column{Name: column, From: api.ColumnFromSchema})
		}
	}
	if c.Mapping != nil && c.Mapping.HasFields() {
		for _, local := range p.lanes.All() {
			names, _ := filledColumns.Call(ctx, p.lists.router(), local.Number, name)
			for _, column := range names {
				add(api.Column{Name: column, From: api.ColumnFromDestination})
			}
		}
	}
	return all
}

// filledColumns names the columns that a sink has met in its destination since it was opened.
func (local laneReader) filledColumns(_ context.Context, sink string) ([]string, error) {
	_, lead, err := local.Opened()
	if lead == nil {
		return nil, err
	}
	found := lead.Batcher.Findings(sink)
	if found.Table != nil {
		return found.Table, nil
	}
	return slices.Sorted(maps.Keys(found.Columns)), nil
}
