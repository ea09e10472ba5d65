package sqlsink

import (
	"context"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink/internal/reader"
)

// ReadBack lets an audit read the tables. It holds a connection only during each query, because
// reading the log may take long.
func (s ServerSink) ReadBack(ctx context.Context) (readback.Reader, error) {
	return s.ReadBackBy(ctx, s.conns.accessTables, func() {})
}

// ReadBackBy returns a reader of the sink's tables that obtains its connections from access.
// Closing the reader calls release.
func (s *Sink) ReadBackBy(ctx context.Context, access TableAccess, release func()) (readback.Reader, error) {
	return reader.Open(ctx, s.layout, access, release)
}

// Mode tells a rewind what a record does to the table.
func (s *Sink) Mode() readback.Mode {
	switch s.layout.Target.Mode {
	case Upsert:
		return readback.Replaces
	case Accumulate:
		return readback.Combines
	}
	return readback.Appends
}

// Trial lets a rewind test the mapping against the stored tables.
func (s ServerSink) Trial(context.Context) (readback.Trial, error) {
	return s.TrialBy(s.conns.accessTables, func() {}), nil
}

// TrialBy returns a trial of the sink's tables that obtains its connections from access. Closing
// the trial calls release.
func (s *Sink) TrialBy(access TableAccess, release func()) readback.Trial {
	return reader.NewTrial(s.layout, access, release)
}
