// Package storekind contains the settings, validation and read-back helpers that the sink kinds for
// object stores have in common.
package storekind

import (
	"context"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/store"
)

// Files holds the keys that say how a store's files are written. A kind embeds it in its table.
type Files struct {
	PartBytes   setting.Size       `toml:"partBytes"`
	Format      lines.Format       `toml:"format"`
	Compression format.Compression `toml:"compression"`
	Encoding    lines.Encoding     `toml:"encoding"`
	lines.Options
	format.Layout
}

// DefaultFiles returns the default of each key.
func DefaultFiles() Files {
	return Files{PartBytes: store.DefaultPartBytes, Format: lines.JSONL, Compression: format.None, Encoding: lines.Base64}
}

// ValidateFiles reports the broken rules that show without the compiled mapping.
func (f *Files) ValidateFiles(setup sinks.Setup, report setting.Report) {
	setting.Within(report, "partBytes", f.PartBytes, 5<<20, 512<<20, "5MiB", "512MiB")
	form := f.config(sinks.Env{})
	form.Validate(setup, report)
}

// CheckFiles finds the problems that need the compiled mapping.
func (f *Files) CheckFiles(env sinks.Env) error {
	_, err := format.New(f.config(env))
	return err
}

// NoOverlap implements [sinks.OverlapSettings]. All settings allow several batches at a time.
func (f *Files) NoOverlap() string { return "" }

// DotDropper marks a store that drops a dot at the end of a folder's name.
type DotDropper interface{ DropsTrailingDots() }

// NewSink builds a sink. The kind has set the fields of cfg that say where it writes.
func (f *Files) NewSink(env sinks.Env, cfg store.Config) (sinks.Sink, error) {
	config := f.config(env)
	_, config.EscapeTrailingDots = cfg.Store.(DotDropper)
	form, err := format.New(config)
	if err != nil {
		return nil, err
	}
	cfg.Format, cfg.PartBytes, cfg.Logger = form, int(f.PartBytes), env.Logger
	return store.New(cfg), nil
}

func (f *Files) config(env sinks.Env) format.Config {
	return format.Config{
		Format: f.Format, Compression: f.Compression, Encoding: f.Encoding,
		Lines: f.Options, Layout: f.Layout, Mapper: env.Mapper, Logger: env.Logger,
	}
}

// Vended returns what a catalog says of a table's storage, by Iceberg's names, such as
// "s3.access-key-id". It renews credentials before they expire, and is otherwise cheap. So a
// driver calls it for each request.
type Vended func(ctx context.Context) (map[string]string, error)

// CheckTLS reads the files of the table tls, which may be nil.
func CheckTLS(tls *setting.ClientTLS) error {
	if _, err := tls.Load(); err != nil {
		return &sinks.SettingError{Key: "tls", Err: err}
	}
	return nil
}
