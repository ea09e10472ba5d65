// Package s3store is the driver for Amazon S3 and S3-compatible object stores, built on minio-go.
// It defines the configuration keys for the endpoint and for authentication, and implements the
// operations of a [store.Store].
package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// Values of the key credentials.
const (
	builtinChain = "builtin"
	sdkChain     = "sdk"
)

// Access says how a store is reached. The zero value works. docs/reference/sinks/s3.md explains the keys.
type Access struct {
	Endpoint        string             `toml:"endpoint,omitempty"`
	Region          string             `toml:"region,omitempty"`
	AddressingStyle string             `toml:"addressingStyle,omitempty"`
	TLS             *setting.ClientTLS `toml:"tls,omitempty"`

	Credentials  string         `toml:"credentials,omitempty"`
	AccessKey    setting.Secret `toml:"accessKey,omitempty"`
	SecretKey    setting.Secret `toml:"secretKey,omitempty"`
	SessionToken setting.Secret `toml:"sessionToken,omitempty"`
	Profile      string         `toml:"profile,omitempty"`
	RoleARN      string         `toml:"roleARN,omitempty" was:"roleArn"`
	ExternalID   setting.Secret `toml:"externalId,omitempty"`
	STSEndpoint  string         `toml:"stsEndpoint,omitempty"`

	Encryption   string `toml:"encryption,omitempty"`
	KMSKey       string `toml:"kmsKey,omitempty"`
	StorageClass string `toml:"storageClass,omitempty"`
}

// ValidateAccess reports each broken rule.
func (a *Access) ValidateAccess(report setting.Report) {
	for i, address := range []string{a.Endpoint, a.STSEndpoint} {
		if _, err := parseEndpoint(address); err != nil {
			report([]string{"endpoint", "stsEndpoint"}[i], "%v", err)
		}
	}
	setting.OneOf(report, "addressingStyle", cmp.Or(a.AddressingStyle, "auto"), "auto", "path", "virtual")
	a.TLS.Validate(report.Under("tls"))
	if a.TLS != nil && strings.HasPrefix(a.Endpoint, "http:") {
		report("tls", "has no effect because the endpoint uses http; remove tls, or use an https endpoint")
	}
	a.validateCredentials(report)
	setting.OneOf(report, "encryption", cmp.Or(a.Encryption, "default"), "default", "s3", "kms")
	if a.KMSKey != "" && a.Encryption != "kms" {
		report("kmsKey", `requires encryption = "kms"`)
	}
}

func (a *Access) validateCredentials(report setting.Report) {
	setting.OneOf(report, "credentials", cmp.Or(a.Credentials, builtinChain), builtinChain, sdkChain)
	switch {
	case a.AccessKey != "" && a.SecretKey == "":
		report("accessKey", "requires secretKey")
	case a.AccessKey == "" && a.SecretKey != "":
		report("secretKey", "requires accessKey")
	case a.AccessKey == "" && a.SessionToken != "":
		report("sessionToken", "requires accessKey and secretKey")
	case a.AccessKey != "" && a.Profile != "":
		report("profile", "has no effect when accessKey is set; remove one of the two")
	}
	if a.ExternalID != "" && a.RoleARN == "" {
		report("externalId", "requires roleARN")
	}
}

// parseEndpoint returns Amazon's endpoint for "". Its error does not quote the address, which
// might hold a password.
func parseEndpoint(address string) (*url.URL, error) {
	if address == "" {
		return &url.URL{Scheme: "https", Host: "s3.amazonaws.com"}, nil
	}
	u, err := url.Parse(address)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New(`expected an http or https URL with only a host and an optional port, such as "https://minio.example.com:9000"`)
	}
	return u, nil
}

// Address returns the store's endpoint. With the SDK's chain, the environment may name it.
func (a *Access) Address() (*url.URL, error) {
	ignored := strings.EqualFold(os.Getenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), "true")
	address, origin := a.Endpoint, ""
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if address == "" && a.Credentials == sdkChain && !ignored {
			address, origin = os.Getenv(name), "from "+name+": "
		}
	}
	u, err := parseEndpoint(address)
	if err != nil {
		return nil, &sinks.SettingError{Key: "endpoint", Err: fmt.Errorf("%s%w", origin, err)}
	}
	return u, nil
}

// Open gives a folder of a bucket. It sends no request.
func (a *Access) Open(env sinks.Env, bucket, prefix string) (*Bucket, error) {
	return newBucket(&source{settings: a, env: env}, bucket, prefix)
}

// OpenLocation gives the folder at a location such as s3://bucket/a/b. Configured keys win over
// vended ones. vended may be nil.
func (a *Access) OpenLocation(ctx context.Context, env sinks.Env, location *url.URL, vended storekind.Vended) (store.Store, error) {
	if location.Host == "" {
		return nil, fmt.Errorf("location %s does not specify a bucket", location.Redacted())
	}
	login := &source{settings: a, env: env}
	if vended != nil {
		said, err := vended(ctx)
		if err != nil {
			return nil, err
		}
		login.settings = a.completedBy(said)
		if a.AccessKey == "" && a.Profile == "" && a.RoleARN == "" {
			login.vended = vended
		}
	}
	b, err := newBucket(login, location.Host, strings.TrimPrefix(location.Path, "/"))
	if err != nil {
		return nil, err
	}
	return b, nil
}

// completedBy returns a copy whose unset keys have the values that a catalog gives.
func (a *Access) completedBy(said map[string]string) *Access {
	c := *a
	c.Endpoint = cmp.Or(c.Endpoint, said["s3.endpoint"])
	c.Region = cmp.Or(c.Region, said["s3.region"], said["client.region"])
	if c.AddressingStyle == "" && said["s3.path-style-access"] == "true" {
		c.AddressingStyle = "path"
	}
	if kind := strings.ToLower(said["s3.sse.type"]); c.Encryption == "" && (kind == "s3" || kind == "kms") {
		c.Encryption, c.KMSKey = kind, said["s3.sse.key"]
	}
	return &c
}
