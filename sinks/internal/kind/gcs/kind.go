// Package gcs implements the sink for Google Cloud Storage, using its JSON API.
//
// The package contains the settings, the authentication and the API calls. Package store uses these
// calls to deliver batches exactly once. The parts of an upload are stored as objects under
// _forebay/parts/ until they are composed into the final object. sinks/store/DESIGN.md explains why
// each step is safe.
package gcs

import (
	"context"
	"errors"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const example = `[sinks.bucket]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "5m", bytes = "256MiB" }  # write fewer, larger objects

[sinks.bucket.gcs]
bucket      = "lake"
prefix      = "clicks"    # must be used only by this sink
format      = "parquet"   # jsonl, csv, raw, parquet or avro
compression = "zstd"      # none, gzip or zstd; parquet adds snappy; avro has deflate, snappy and zstd
encoding    = "utf8"      # utf8 or json; use base64 for binary records
path        = "dt={day}"
# Without credentialsFile, the sink uses the application default credentials.
`

// Settings is the table [sinks.NAME.gcs]. docs/reference/sinks/gcs.md explains the keys.
type Settings struct {
	Bucket      string `toml:"bucket" since:"0.4"`
	Prefix      string `toml:"prefix" since:"0.4"`
	StatePrefix string `toml:"statePrefix,omitempty" since:"0.4"`
	Access
	StorageClass string `toml:"storageClass,omitempty" since:"0.4"`
	KMSKey       string `toml:"kmsKey,omitempty" since:"0.4"`
	storekind.Files
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

// Kind describes the sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:            "gcs",
		Aliases:         []string{"gcp_cloud_storage", "gs"},
		Guarantee:       sinks.ExactlyOnce,
		TakesRuns:       true,
		Speculates:      true,
		TypedRows:       true,
		WantsLargeFiles: true,
		Defaults:        func() sinks.Settings { return &Settings{Files: storekind.DefaultFiles()} },
		Example:         example,
	}
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "bucket", Shared: true} }

// WithColumnsOf implements [sinks.ColumnSettings]. types and addColumns change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Layout = s.Layout.WithColumnsOf(other.(*Settings).Layout)
	return &next
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "bucket", s.Bucket, `"lake"`)
	if s.Bucket != "" && !bucketName.MatchString(s.Bucket) {
		report("bucket", `%q is not a valid bucket name; specify only the name, such as "lake", and put any folders in prefix`, s.Bucket)
	}
	storekind.ValidatePrefixes(report, s.Prefix, s.StatePrefix)
	s.ValidateAccess(report)
	if s.StorageClass != "" {
		setting.OneOf(report, "storageClass", s.StorageClass, "STANDARD", "NEARLINE", "COLDLINE", "ARCHIVE")
	}
	s.ValidateFiles(setup, report)
}

// Check implements [sinks.Settings].
func (s *Settings) Check(ctx context.Context, env sinks.Env) (destination string, err error) {
	return s.destination(), errors.Join(s.CheckFiles(env), s.CheckLogin(ctx))
}

func (s *Settings) destination() string {
	endpoint, err := s.endpoint()
	if err != nil || s.Bucket == "" {
		return ""
	}
	return "gcs:" + endpoint.Host + endpoint.Path + "/" + s.Bucket + "/" + storekind.Folder(s.Prefix)
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	files, err := s.open(s.Bucket, s.Prefix, nil)
	if err != nil {
		return nil, err
	}
	files.storageClass, files.kmsKey = s.StorageClass, s.KMSKey
	cfg := store.Config{Store: files, Destination: s.destination()}
	if s.StatePrefix != "" {
		files.parts = storekind.Folder(s.StatePrefix) + partsPrefix
		state := *files
		state.folder, cfg.State = storekind.Folder(s.StatePrefix), &state
	}
	return s.NewSink(env, cfg)
}
