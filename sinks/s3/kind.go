// Package s3 is the sink for Amazon S3 and stores that speak its protocol, with minio-go.
//
// It holds only the settings, the credentials and the calls. Package store delivers through them,
// exactly once.
package s3

import (
	"context"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/store"
)

// Kind describes the S3 sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:       "s3",
		Aliases:    []string{"aws_s3", "minio"},
		Guarantee:  sinks.ExactlyOnce,
		Speculates: true,
		TypedRows:  true,
		Defaults:   func() sinks.Settings { return defaults() },
		Example:    example,
	}
}

const example = `[sinks.lake.s3]
bucket      = "lake"
prefix      = "clicks"                  # for this sink alone
region      = "eu-central-1"
format      = "parquet"                 # jsonl, csv, raw or parquet
compression = "zstd"                    # none, gzip or zstd; for parquet also snappy
encoding    = "utf8"                    # or json; binary records need base64
path        = "topic={topic}/dt={day}"  # without it, a batch is one object
# endpoint  = "https://minio.example.com:9000"  # for a store other than Amazon's
# Without accessKey and secretKey, credentials come from the environment, a profile or a role.
`

// Settings is the table [sinks.NAME.s3]. docs/sinks/s3.md explains the keys.
type Settings struct {
	Bucket          string             `toml:"bucket"`
	Prefix          string             `toml:"prefix"`
	Endpoint        string             `toml:"endpoint,omitempty"`
	Region          string             `toml:"region,omitempty"`
	AddressingStyle string             `toml:"addressingStyle"`
	TLS             *setting.ClientTLS `toml:"tls,omitempty"`

	AccessKey    setting.Secret `toml:"accessKey,omitempty"`
	SecretKey    setting.Secret `toml:"secretKey,omitempty"`
	SessionToken setting.Secret `toml:"sessionToken,omitempty"`
	Profile      string         `toml:"profile,omitempty"`
	RoleARN      string         `toml:"roleArn,omitempty"`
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

// maxPrefix leaves room for a path and a file's name in the 1,024 bytes of a key.
const maxPrefix = 200

var badFolder = regexp.MustCompile(`(^|/)\.{0,2}/|[\x00-\x1f\\]`)

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "bucket", s.Bucket, `"lake"`)
	if s.Bucket != "" && s3utils.CheckValidBucketName(s.Bucket) != nil {
		report("bucket", `%q is not the name of a bucket: want the name alone, such as "lake", and folders in prefix`, s.Bucket)
	}
	if len(s.Prefix) > maxPrefix || badFolder.MatchString(s.folder()) {
		report("prefix", `%q is not a folder: want a relative path of at most %d bytes, such as "raw/clicks"`, s.Prefix, maxPrefix)
	}
	for i, address := range []string{s.Endpoint, s.STSEndpoint} {
		if _, err := parseEndpoint(address); err != nil {
			report([]string{"endpoint", "stsEndpoint"}[i], "%v", err)
		}
	}
	setting.OneOf(report, "addressingStyle", s.AddressingStyle, "auto", "path", "virtual")
	s.TLS.Validate(report.Under("tls"))
	if s.TLS != nil && strings.HasPrefix(s.Endpoint, "http:") {
		report("tls", "has no effect on an endpoint that begins with http: remove it, or use https")
	}
	s.validateCredentials(report)
	setting.OneOf(report, "encryption", s.Encryption, "default", "s3", "kms")
	if s.KMSKey != "" && s.Encryption != "kms" {
		report("kmsKey", `goes with encryption = "kms"`)
	}
	setting.Within(report, "partBytes", s.PartBytes, 5<<20, 512<<20, "5MiB", "512MiB")
	form := s.formatConfig(sinks.Env{})
	form.Validate(setup, report)
}

func (s *Settings) validateCredentials(report setting.Report) {
	switch {
	case s.AccessKey != "" && s.SecretKey == "":
		report("accessKey", "goes with secretKey")
	case s.AccessKey == "" && s.SecretKey != "":
		report("secretKey", "goes with accessKey")
	case s.AccessKey == "" && s.SessionToken != "":
		report("sessionToken", "goes with accessKey and secretKey")
	case s.AccessKey != "" && s.Profile != "":
		report("profile", "has no effect beside accessKey: remove one of them")
	}
	if s.ExternalID != "" && s.RoleARN == "" {
		report("externalId", "goes with roleArn")
	}
}

// parseEndpoint returns Amazon's endpoint for "". Its error does not quote the address, which
// might hold a password.
func parseEndpoint(address string) (*url.URL, error) {
	if address == "" {
		return &url.URL{Scheme: "https", Host: "s3.amazonaws.com"}, nil
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New(`want http or https, a host and perhaps a port, such as "https://minio.example.com:9000"`)
	}
	return u, nil
}

// folder returns the prefix with a slash at its end, or "".
func (s *Settings) folder() string {
	if s.Prefix == "" {
		return ""
	}
	return strings.TrimSuffix(s.Prefix, "/") + "/"
}

func (s *Settings) destination() string {
	endpoint, err := parseEndpoint(s.Endpoint)
	if err != nil || s.Bucket == "" {
		return ""
	}
	return "s3:" + strings.ToLower(endpoint.Host) + "/" + s.Bucket + "/" + s.folder()
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "bucket", Shared: true} }

// NoOverlap implements [sinks.OverlapSettings]. All settings allow several batches at a time.
func (s *Settings) NoOverlap() string { return "" }

// WithColumnsOf implements [sinks.ColumnSettings]. The types change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Types = other.(*Settings).Types
	return &next
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	_, err = format.New(s.formatConfig(env))
	if _, bad := s.TLS.Load(); bad != nil {
		err = errors.Join(err, &sinks.SettingError{Key: "tls", Err: bad})
	}
	return s.destination(), err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	form, err := format.New(s.formatConfig(env))
	if err != nil {
		return nil, err
	}
	objects, err := newBucket(s, env)
	if err != nil {
		return nil, err
	}
	return store.New(store.Config{
		Store: objects, Destination: s.destination(), Format: form,
		PartBytes: int(s.PartBytes), Logger: env.Logger,
	}), nil
}

func (s *Settings) formatConfig(env sinks.Env) format.Config {
	return format.Config{
		Format: s.Format, Compression: s.Compression, Encoding: s.Encoding,
		Lines: s.Options, Layout: s.Layout, Mapper: env.Mapper, Logger: env.Logger,
	}
}
