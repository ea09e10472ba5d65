package status

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/base/setting"
	"forebay/internal/record"
)

var filledColumns = forward.New("filledColumns", laneReader.filledColumns)

// Sink takes the settings as the file spells them, with their references and without secrets.
func (p pagePorts) Sink(ctx context.Context, name string) (api.SinkSetup, error) {
	setup := p.inForce.Setup()
	version := setup.Versions[name]
	if version == nil {
		return api.SinkSetup{}, forward.Refuse(api.ErrNotFound, "sink %q is not configured", name)
	}
	inForce, file := version.Remap.Load(), setup.File
	if inForce.File != nil {
		file = inForce.File
	}
	c, shown, scrub := inForce.Settings, file.ShowSink(name), config.Scrubber(file)
	s := api.SinkSetup{
		Name: name, Kind: c.Kind(), Delivery: c.Delivery, Refused: c.Refused,
		Topics: append([]string{}, c.Selectors()...), LettersOnly: setup.File.LettersOnly(name), LettersFrom: letterSenders(setup.File, name),
		Settings: []api.Setting{}, Mapping: []api.Setting{}, Columns: p.columns(ctx, name, c, shown),
	}
	if gather := c.Gathering().Time; gather > 0 {
		s.Gather = gather.String()
	}
	for _, k := range shown.Table {
		s.Settings = append(s.Settings, api.Setting{Key: k.Key, Value: scrub(k.Value)})
		if k.Key == c.Place().Key {
			s.Destination, _ = strconv.Unquote(scrub(k.Value)) // a key that is no string names nothing
		}
	}
	if s.Destination == "" || s.Destination == setting.Redacted || strings.Contains(s.Destination, "${") {
		s.Destination = scrub(p.recordedDestination(name))
	}
	host, database := p.server(name, c)
	s.Host, s.Database = scrub(host), scrub(database)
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
func (p pagePorts) server(name string, c *config.Sink) (host, database string) {
	sink, err := sinkbuild.New(name, *c, io.Discard, slog.New(slog.DiscardHandler))
	if err == nil && sink.Diagnostics.Server != nil {
		hosts, database := sink.Diagnostics.Server.HostsAndDatabase()
		if host = strings.Join(hosts, ","); dsnSyntax.MatchString(host + database) {
			return "", ""
		}
		return host, database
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

// letterSenders names the sinks whose dead letters a sink gets.
func letterSenders(file *config.File, name string) (senders []string) {
	for _, sender := range slices.Sorted(maps.Keys(file.Sinks)) {
		if target, sends := record.DeadLetterSink(file.Sinks[sender].Refused); sends && target == name {
			senders = append(senders, sender)
		}
	}
	return senders
}

// columns lists the mapping's own columns, and then those that a schema or the destination adds.
// A registry or a leader that does not answer in time adds none.
func (p pagePorts) columns(ctx context.Context, name string, c *config.Sink, shown config.ShownSink) []api.Column {
	ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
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
