package stdout

import (
	"context"

	"forebay/sinks"
)

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) {
	return sinks.Preview{Mapper: s.cfg.Mapper, Header: s.encoder.Header(nil), Line: s.encoder.Append, Rows: &sinks.Rows{StoresNil: true}}, nil
}
