// Package s3 defines the sink for Amazon S3 and S3-compatible object stores.
// It contains only the sink's settings. Exactly-once delivery is implemented by package store,
// which accesses the bucket through the driver in package s3store.
package s3

import (
	"context"
	"errors"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/s3store"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/lines"
	"forebay/sinks/store"
)

// Kind describes the S3 sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:            "s3",
		Aliases:         []string{"aws_s3", "minio"},
		Guarantee:       sinks.ExactlyOnce,
		TakesRuns:       true,
		Speculates:      true,
		TypedRows:       true,
		WantsLargeFiles: true,
		Defaults:        func() sinks.Settings { return defaults() },
		Example:         example,
	}
}

const example = `[sinks.lake]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "5m", bytes = "256MiB" }  # write fewer, larger objects

[sinks.lake.s3]
bucket      = "lake"
prefix      = "clicks"        # must not be used by any other sink
region      = "eu-central-1"
credentials = "sdk"           # use the environment, a profile or a role; or set accessKey and secretKey
format      = "parquet"       # jsonl, csv, raw, parquet or avro
compression = "zstd"          # none, gzip or zstd; parquet adds snappy; avro has deflate, snappy and zstd
encoding    = "utf8"          # utf8, json, or base64 for binary data
path        = "dt={day}"      # partition folders; if omitted, each batch is a single object
# endpoint  = "https://minio.example.com:9000"  # only for S3-compatible stores other than Amazon S3
`

// Settings is the table [sinks.NAME.s3]. docs/reference/sinks/s3.md explains the keys.
type Settings struct {
	Bucket          string             `toml:"bucket"`
	Prefix          string             `toml:"prefix"`
	StatePrefix     string             `toml:"statePrefix,omitempty" since:"0.4"`
	Endpoint        string             `toml:"endpoint,omitempty"`
	Region          string             `toml:"region,omitempty"`
	AddressingStyle string             `toml:"addressingStyle"`
	TLS             *setting.ClientTLS `toml:"tls,omitempty"`

	Credentials  string         `toml:"credentials,omitempty" since:"0.4"`
	AccessKey    setting.Secret `toml:"accessKey,omitempty"`
	SecretKey    setting.Secret `toml:"secretKey,omitempty"`
	SessionToken setting.Secret `toml:"sessionToken,omitempty"`
	Profile      string         `toml:"profile,omitempty"`
	RoleARN      string         `toml:"roleARN,omitempty" was:"roleArn"`
	ExternalID   setting.Secret `toml:"externalId,omitempty"`
	STSEndpoint  string         `toml:"stsEndpoint,omitempty"`

	Encryption   string       `toml:"encryption"`
	KMSKey       string       `toml:"kmsKey,omitempty"`
	StorageClass string       `toml:"storageClass,omitempty"`
	PartBytes    setting.Size `toml:"partBytes"`

	Format      lines.Format       `toml:"format"`
	Compression format.Compression `toml:"compression"`
	Encoding    lines.Encoding     `toml:"encoding"`
	lines.Options
	format.Layout
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

func defaults() *Settings {
	return &Settings{
		AddressingStyle: "auto", Encryption: "default", PartBytes: store.DefaultPartBytes,
		Format: lines.JSONL, Compression: format.None, Encoding: lines.Base64,
	}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "bucket", s.Bucket, `"lake"`)
	if s.Bucket != "" && s3utils.CheckValidBucketName(s.Bucket) != nil {
		report("bucket", `%q is not a valid bucket name: specify only the name, such as "lake", and put any folders in prefix`, s.Bucket)
	}
	storekind.ValidatePrefixes(report, s.Prefix, s.StatePrefix)
	s.access().ValidateAccess(report)
	s.files().ValidateFiles(setup, report)
}

func (s *Settings) destination() string {
	endpoint, err := s.access().Address()
	if err != nil || s.Bucket == "" {
		return ""
	}
	return "s3:" + strings.ToLower(endpoint.Host) + "/" + s.Bucket + "/" + storekind.Folder(s.Prefix)
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "bucket", Shared: true} }

// NoOverlap implements [sinks.OverlapSettings]. All settings allow several batches at a time.
func (s *Settings) NoOverlap() string { return "" }

// WithColumnsOf implements [sinks.ColumnSettings]. types and addColumns change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Layout = s.Layout.WithColumnsOf(other.(*Settings).Layout)
	return &next
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	err = s.files().CheckFiles(env)
	if s.Endpoint == "" { // Validate does not see the environment
		_, bad := s.access().Address()
		err = errors.Join(err, bad)
	}
	if _, bad := s.TLS.Load(); bad != nil {
		err = errors.Join(err, &sinks.SettingError{Key: "tls", Err: bad})
	}
	return s.destination(), err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	objects, err := s.access().Open(env, s.Bucket, s.Prefix)
	if err != nil {
		return nil, err
	}
	cfg := store.Config{Store: objects, Destination: s.destination()}
	if s.StatePrefix != "" {
		cfg.State = objects.At(s.StatePrefix)
	}
	return s.files().NewSink(env, cfg)
}

// access and files copy the keys. Embedding would break the struct literals of other programs.
func (s *Settings) access() *s3store.Access {
	return &s3store.Access{
		Endpoint: s.Endpoint, Region: s.Region, AddressingStyle: s.AddressingStyle, TLS: s.TLS,
		Credentials: s.Credentials, AccessKey: s.AccessKey, SecretKey: s.SecretKey, SessionToken: s.SessionToken,
		Profile: s.Profile, RoleARN: s.RoleARN, ExternalID: s.ExternalID, STSEndpoint: s.STSEndpoint,
		Encryption: s.Encryption, KMSKey: s.KMSKey, StorageClass: s.StorageClass,
	}
}

func (s *Settings) files() *storekind.Files {
	return &storekind.Files{
		PartBytes: s.PartBytes, Format: s.Format, Compression: s.Compression, Encoding: s.Encoding,
		Options: s.Options, Layout: s.Layout,
	}
}
