package sinkbuild

import (
	"context"
	"fmt"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks/sqlsink"
)

// Setup returns the tables and grants of the sink o.Sink. It asks no database. Without the schema
// registry's answer, the script lacks only the table for the rows.
func Setup(ctx context.Context, f *config.File, o sqlsink.SetupOptions) (sqlsink.Script, error) {
	c := f.Sinks[o.Sink]
	sink, err := quiet(c)
	if err != nil {
		return nil, fmt.Errorf("sink %s: %w", o.Sink, err)
	}
	server := sink.Diagnostics.Server
	if server == nil {
		return nil, fmt.Errorf("sink %s is a %s sink, and only sinks that write to a database server need tables and grants", o.Sink, c.Kind())
	}
	if sink, o.NoColumns = Whole(ctx, c); o.NoColumns == nil {
		server = sink.Diagnostics.Server
	}
	wants := record.SelectTopics(c.Selectors())
	for _, from := range f.Sources() {
		for _, topic := range from.NamedTopics() {
			if wants == nil || wants(record.LogTopic(from.Prefix(), topic)) {
				o.Topics = append(o.Topics, topic)
			}
		}
	}
	for _, named := range c.Topics {
		_, topic := record.SplitTopic(named)
		o.Topics = append(o.Topics, topic)
	}
	return server.Setup(o)
}
