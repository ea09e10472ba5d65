package file

import (
	"context"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
)

// Kind describes the file sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:              "file",
		Aliases:           []string{"parquet", "csv", "avro"},
		Guarantee:         sinks.ExactlyOnce,
		TakesRuns:         true,
		OmitsEmptyBatches: true,
		TypedRows:         true,
		Defaults:          func() sinks.Settings { return defaults() },
		Example:           example,
	}
}

const example = `[sinks.files]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "5m", bytes = "256MiB" }  # write fewer, larger files; a record can take this long to appear

[sinks.files.file]
dir         = "/var/lib/forebay-out/files"  # must not be used by any other sink
path        = "dt={day}"  # a folder for each day
format      = "jsonl"   # jsonl, csv (the mapping's columns), raw (one value per line), parquet or avro
compression = "none"    # none, gzip or zstd; parquet adds snappy; avro has deflate, snappy and zstd
encoding    = "utf8"    # for keys, values and header values: utf8, json, or base64 for binary data
hideState   = true      # hide the sink's state files, so that readers of the directory see only batches
shared      = false     # set to true if all nodes of a cluster access the same directory
`

// Settings is the table [sinks.NAME.file]. [Config] explains the fields.
type Settings struct {
	Dir         string         `toml:"dir"`
	Format      lines.Format   `toml:"format"`
	Compression Compression    `toml:"compression"`
	Encoding    lines.Encoding `toml:"encoding"`
	Shared      bool           `toml:"shared"`
	lines.Options
	HideState bool `toml:"hideState,omitempty"`
	format.Layout
}

var _ sinks.ColumnSettings = (*Settings)(nil)

func defaults() *Settings {
	return &Settings{Format: lines.JSONL, Compression: None, Encoding: lines.Base64}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "dir", s.Dir, `"/var/lib/forebay-out/pages"`)
	form := format.Config{Format: s.Format, Compression: s.Compression, Encoding: s.Encoding, Layout: s.Layout}
	form.Validate(setup, report)
	if s.Dir == "" && s.Path != "" && !strings.Contains(s.Path, "{") {
		report("path", "specifies the partition folders within the directory, not the directory itself; did you mean dir?")
	}
}

// WithColumnsOf implements [sinks.ColumnSettings]. types and addColumns change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Layout = s.Layout.WithColumnsOf(other.(*Settings).Layout)
	return &next
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place {
	return sinks.Place{
		Key: "dir", Path: s.Dir,
		Shared: s.Shared, SharedIf: "all nodes access the same directory",
	}
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	if s.Dir != "" {
		destination = destinationOf(s.Dir)
	}
	_, err = s.New(env)
	return destination, err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	return New(Config{
		Dir: s.Dir, Format: s.Format, Compression: s.Compression, Encoding: s.Encoding,
		Lines: s.Options, Layout: s.Layout, HideState: s.HideState, Shared: s.Shared,
		Mapper: env.Mapper, Logger: env.Logger,
	})
}
