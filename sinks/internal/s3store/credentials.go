package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"forebay/internal/base/auth"
	"forebay/internal/base/auth/awsauth"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
)

const (
	// askTimeout bounds one request for temporary credentials.
	askTimeout = 5 * time.Second
	// profileLife is how long keys from a profile are used before the file is read again.
	profileLife = time.Minute

	adviceLogIn = "set accessKey and secretKey, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, or use a profile or an IAM role"
)

var errNoKeys = errors.New("no access keys found")

// source finds credentials in the order of Amazon's own clients. The first place that is set up
// decides, and its error is reported. The library's chain would go on without any credentials.
//
// The library calls it under a lock.
type source struct {
	settings  *Access
	env       sinks.Env
	region    string
	transport *http.Transport
	// temporary keeps credentials that expire.
	temporary auth.Cache[credentials.Value]
	// until is when the library must ask again.
	until time.Time
	// vended comes before both chains. It may be nil.
	vended storekind.Vended
	// warned is true once a broken profile was logged.
	warned bool
}

// IsExpired implements credentials.Provider.
func (s *source) IsExpired() bool { return !time.Now().Before(s.until) }

// Retrieve implements credentials.Provider.
func (s *source) Retrieve() (credentials.Value, error) {
	return s.RetrieveWithCredContext(&credentials.CredContext{})
}

// RetrieveWithCredContext implements credentials.Provider.
func (s *source) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	s.until = time.Time{} // keys that cost nothing are fetched for each request
	found, err := s.temporary.Get(cmp.Or(cc.Context, context.Background()), func(ctx context.Context) (credentials.Value, time.Time, error) {
		bounded := *cc
		bounded.Context = ctx
		found, err := s.logIn(&bounded)
		return found, found.Expiration, err
	})
	if found.Expiration.IsZero() {
		s.temporary.Forget()
	}
	if err != nil || !found.Expiration.IsZero() {
		s.until = time.Time{}
	}
	return found, err
}

func (s *source) logIn(cc *credentials.CredContext) (credentials.Value, error) {
	c, ctx := s.settings, cmp.Or(cc.Context, context.Background())
	if s.vended != nil {
		said, err := s.vended(ctx)
		if id := said["s3.access-key-id"]; err != nil || id != "" {
			return keysOf(id, said["s3.secret-access-key"], said["s3.session-token"]), err
		}
	}
	if c.Credentials == sdkChain && (c.AccessKey == "" || c.RoleARN != "") {
		return s.fromSDK(ctx)
	}
	found, err := s.find(cc)
	if err != nil || c.RoleARN == "" {
		return found, err
	}
	return s.assumeRole(cc, found)
}

func keysOf(id, secret, token string) credentials.Value {
	return credentials.Value{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token, SignerType: credentials.SignatureV4}
}

func (s *source) configuredKeys() credentials.Value {
	c, secret := s.settings, s.env.Secret
	return keysOf(secret("accessKey", c.AccessKey), secret("secretKey", c.SecretKey), secret("sessionToken", c.SessionToken))
}

// find walks along the built-in chain.
func (s *source) find(cc *credentials.CredContext) (credentials.Value, error) {
	c := s.settings
	if c.AccessKey != "" {
		return s.configuredKeys(), nil
	}
	if c.Profile != "" {
		return s.profile(cc, c.Profile)
	}
	if found, _ := new(credentials.EnvAWS).RetrieveWithCredContext(cc); !found.SignerType.IsAnonymous() {
		return found, nil
	}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return ask(cc, "the web identity role", &credentials.IAM{Client: s.stsClient(), Endpoint: s.stsEndpoint()})
	}
	named := os.Getenv("AWS_PROFILE")
	found, broken := s.profile(cc, cmp.Or(named, "default"))
	if broken == nil || named != "" {
		return found, broken
	}
	found, err := machineRole(cc)
	switch {
	case isAbsent(broken):
	case err != nil:
		err = fmt.Errorf("%w; the fallback to an IAM role also failed: %w", broken, err)
	case !s.warned && !errors.Is(broken, errNoKeys): // a profile may hold only a region
		s.warned = true
		s.env.Logger.Warn("cannot load the default AWS profile; using the machine's IAM role instead (fix or remove the profile)", "error", broken)
	}
	return found, err
}

// isAbsent tells whether a profile's error says that there is no such profile. The libraries have
// only a text for a missing section, and for a missing home directory.
func isAbsent(err error) bool {
	text := err.Error()
	return errors.Is(err, fs.ErrNotExist) || strings.HasSuffix(text, `" does not exist`) || strings.HasSuffix(text, "is not defined")
}

// machineRole gets the credentials of the container, or else of the instance.
func machineRole(cc *credentials.CredContext) (credentials.Value, error) {
	// These addresses are local, so no proxy is used.
	local := &http.Client{Timeout: askTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	if os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "" {
		return ask(cc, "the container's IAM role", &credentials.IAM{Client: local})
	}
	err := errors.New("AWS_EC2_METADATA_DISABLED is set")
	if !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		var found credentials.Value
		address := strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		if found, err = ask(cc, "the instance's IAM role", &credentials.IAM{Client: local, Endpoint: address}); err == nil {
			return found, nil
		}
	}
	return credentials.Value{}, fmt.Errorf("no AWS credentials found: %s (%w)", adviceLogIn, err)
}

// ask fetches credentials from one place.
func ask(cc *credentials.CredContext, what string, place credentials.Provider) (credentials.Value, error) {
	found, err := place.RetrieveWithCredContext(cc)
	if err == nil && (found.AccessKeyID == "" || found.SecretAccessKey == "") {
		err = errNoKeys
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("retrieving credentials for %s: %w", what, err)
	}
	return found, nil
}

func (s *source) profile(cc *credentials.CredContext, name string) (credentials.Value, error) {
	found, err := ask(cc, fmt.Sprintf("profile %q", name), &credentials.FileAWSCredentials{Profile: name})
	switch {
	case err == nil:
		s.until = time.Now().Add(profileLife)
	case errors.Is(err, errNoKeys):
		err = fmt.Errorf(`%w; if the profile specifies a role, set credentials = "sdk"`, err)
	case ini.IsErrDelimiterNotFound(errors.Unwrap(err)), ini.IsErrEmptyKeyName(errors.Unwrap(err)):
		// These errors quote the line, which may hold a secret.
		err = fmt.Errorf("retrieving credentials for profile %q: a line in the AWS credentials or config file is not of the form key = value", name)
	}
	return found, err
}

func (s *source) assumeRole(cc *credentials.CredContext, base credentials.Value) (credentials.Value, error) {
	c := s.settings
	return ask(cc, "role "+c.RoleARN, &credentials.STSAssumeRole{
		Client: s.stsClient(), STSEndpoint: s.stsEndpoint(),
		Options: credentials.STSAssumeRoleOptions{
			AccessKey: base.AccessKeyID, SecretKey: base.SecretAccessKey, SessionToken: base.SessionToken,
			Location: cmp.Or(s.region, "us-east-1"), RoleARN: c.RoleARN, RoleSessionName: awsauth.RoleSession,
			ExternalID: s.env.Secret("externalId", c.ExternalID),
		},
	})
}

// stsEndpoint returns the address of the service that gives roles their credentials.
func (s *source) stsEndpoint() string {
	amazon := credentials.DefaultSTSRoleEndpoint
	if s.region != "" {
		amazon = "https://sts." + s.region + ".amazonaws.com"
	}
	if strings.HasPrefix(s.region, "cn-") {
		amazon += ".cn"
	}
	return cmp.Or(s.settings.STSEndpoint, os.Getenv("AWS_ENDPOINT_URL_STS"), amazon)
}

// stsClient applies the sink's TLS settings only to an STS endpoint that the settings name.
func (s *source) stsClient() *http.Client {
	if s.settings.STSEndpoint != "" {
		return &http.Client{Timeout: askTimeout, Transport: s.transport}
	}
	return &http.Client{Timeout: askTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
}
