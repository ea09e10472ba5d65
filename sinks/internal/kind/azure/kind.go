// Package azure implements the sink for Azure Blob Storage and Data Lake Storage, using the Blob
// API.
//
// The package contains the settings, the authentication methods and the API calls. Package store
// uses these calls to deliver batches exactly once. The parts of an upload are stored as
// uncommitted blocks. sinks/store/DESIGN.md explains why each step is safe.
package azure

import (
	"context"
	"errors"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const example = `[sinks.blobs]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "5m", bytes = "256MiB" }  # write fewer, larger blobs

[sinks.blobs.azure]
account     = "myaccount"
container   = "lake"
prefix      = "clicks"    # must be used only by this sink
format      = "parquet"   # jsonl, csv, raw, parquet or avro
compression = "zstd"      # none, gzip or zstd; parquet adds snappy; avro has deflate, snappy and zstd
encoding    = "utf8"      # utf8 or json; use base64 for binary records
path        = "dt={day}"
# Without accountKey, sasToken or connectionString, the sink uses the identity of its environment.
`

// Settings is the table [sinks.NAME.azure]. docs/reference/sinks/azure.md explains the keys.
type Settings struct {
	Account     string `toml:"account,omitempty" since:"0.4"`
	Container   string `toml:"container" since:"0.4"`
	Prefix      string `toml:"prefix" since:"0.4"`
	StatePrefix string `toml:"statePrefix,omitempty" since:"0.4"`
	Access
	AccessTier string `toml:"accessTier,omitempty" since:"0.4"`
	storekind.Files
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

// Kind describes the sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:            "azure",
		Aliases:         []string{"azure_blob", "azure_blob_storage", "adls", "abfs"},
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
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "container", Shared: true} }

// WithColumnsOf implements [sinks.ColumnSettings]. types and addColumns change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Layout = s.Layout.WithColumnsOf(other.(*Settings).Layout)
	return &next
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	if s.ConnectionString == "" {
		setting.Required(report, "account", s.Account, `"myaccount"`)
	}
	if s.Account != "" && !accountName.MatchString(s.Account) {
		// Not quoted: it may be a signed URL.
		report("account", "is not a valid storage account name: expected 3 to 24 lowercase letters and digits")
	}
	setting.Required(report, "container", s.Container, `"lake"`)
	if s.Container != "" && !containerName.MatchString(s.Container) {
		report("container", `is not a valid container name; specify only the name, such as "lake", and put any folders in prefix`)
	}
	storekind.ValidatePrefixes(report, s.Prefix, s.StatePrefix)
	s.ValidateAccess(report)
	if s.AccessTier != "" {
		setting.OneOf(report, "accessTier", s.AccessTier, "Hot", "Cool", "Cold")
	}
	s.ValidateFiles(setup, report)
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	err = s.CheckFiles(env)
	if _, bad := cloud.ParseEndpoint(s.address()); bad != nil { // Validate has reported it
		return "", err
	}
	files, bad := s.open(env)
	if bad != nil || s.Container == "" {
		return "", errors.Join(err, bad)
	}
	return files.destination(), err
}

func (s *Settings) address() string {
	if s.Endpoint != "" {
		return s.Endpoint
	}
	return "https://" + s.Account + ".blob." + publicSuffix
}

func (s *Settings) open(env sinks.Env) (*container, error) {
	api := &service{access: &s.Access, env: env, account: s.Account}
	return api.open(s.address(), s.Container, s.Prefix)
}

func (c *container) destination() string {
	_, address, _ := strings.Cut(c.address, "://")
	return "azure:" + address + "/" + c.folder
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	files, err := s.open(env)
	if err != nil {
		return nil, err
	}
	files.tier = s.AccessTier
	cfg := store.Config{Store: files, Destination: files.destination()}
	if s.StatePrefix != "" {
		state := *files
		state.folder, cfg.State = storekind.Folder(s.StatePrefix), &state
	}
	return s.NewSink(env, cfg)
}
