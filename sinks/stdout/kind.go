package stdout

import (
	"context"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
	"forebay/sinks/lines"
)

// Kind describes the stdout sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:      "stdout",
		Aliases:   []string{"console"},
		Guarantee: sinks.AtLeastOnce,
		TakesRuns: true,
		TypedRows: true,
		Defaults:  func() sinks.Settings { return defaults() },
		Example:   example,
	}
}

const example = `[sinks.console]
topics = ["events"]  # without this key, the sink receives every topic

[sinks.console.stdout]
format   = "jsonl"  # jsonl or raw
encoding = "utf8"   # how keys, values and header values are encoded: base64, utf8 or json
`

// Settings is the table [sinks.NAME.stdout]. [Config] explains the fields.
type Settings struct {
	Format   lines.Format   `toml:"format"`
	Encoding lines.Encoding `toml:"encoding"`
	lines.Options
}

func defaults() *Settings { return &Settings{Format: lines.JSONL, Encoding: lines.UTF8} }

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	rest.Forbid(setup, report)
	setting.OneOf(report, "format", s.Format, lines.JSONL, lines.Raw)
	setting.OneOf(report, "encoding", s.Encoding, lines.Base64, lines.UTF8, lines.JSON)
}

// Place implements [sinks.Settings]. No key names a stream, and each node has its own.
func (s *Settings) Place() sinks.Place { return sinks.Place{} }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	sink, err := s.New(env)
	if err != nil {
		return "", err
	}
	return sink.Destination(), nil
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	return New(Config{
		Writer: env.Stdout, Format: s.Format, Encoding: s.Encoding, Lines: s.Options,
		Mapper: env.Mapper,
	})
}
