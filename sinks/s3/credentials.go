package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"forebay/sinks"
)

const (
	// askTimeout bounds one request for temporary credentials.
	askTimeout = 5 * time.Second
	// profileLife is how long keys from a profile are used before the file is read again.
	profileLife = time.Minute
)

// source finds credentials in the order of Amazon's own clients. The first place that is set up
// decides, and its error is reported. The library's chain would go on without any credentials.
//
// The library calls it under a lock.
type source struct {
	settings  *Settings
	env       sinks.Env
	region    string
	transport *http.Transport
	// until is when the last credentials must be fetched again.
	until time.Time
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
	found, err := s.find(cc)
	if err == nil && s.settings.RoleARN != "" {
		found, err = s.assumeRole(cc, found)
	}
	if err != nil {
		s.until = time.Time{}
		return credentials.Value{}, err
	}
	if now := time.Now(); !found.Expiration.IsZero() {
		s.until = now.Add(found.Expiration.Sub(now) / 2)
	}
	return found, nil
}

func (s *source) find(cc *credentials.CredContext) (credentials.Value, error) {
	c := s.settings
	if c.AccessKey != "" {
		return credentials.Value{
			AccessKeyID:     s.env.Secret("accessKey", c.AccessKey),
			SecretAccessKey: s.env.Secret("secretKey", c.SecretKey),
			SessionToken:    s.env.Secret("sessionToken", c.SessionToken),
			SignerType:      credentials.SignatureV4,
		}, nil
	}
	if c.Profile != "" {
		return s.profile(cc, c.Profile)
	}
	if found, _ := new(credentials.EnvAWS).RetrieveWithCredContext(cc); !found.SignerType.IsAnonymous() {
		return found, nil
	}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return ask(cc, "the role of the web identity", &credentials.IAM{Client: s.stsClient(), Endpoint: s.stsEndpoint()})
	}
	named := os.Getenv("AWS_PROFILE")
	if found, err := s.profile(cc, cmp.Or(named, "default")); err == nil || named != "" {
		return found, err
	}
	// These addresses are local, so no proxy is used.
	local := &http.Client{Timeout: askTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	if os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "" {
		return ask(cc, "the container's role", &credentials.IAM{Client: local})
	}
	err := errors.New("AWS_EC2_METADATA_DISABLED is set")
	if !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		var found credentials.Value
		address := strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		if found, err = ask(cc, "the instance's role", &credentials.IAM{Client: local, Endpoint: address}); err == nil {
			return found, nil
		}
	}
	return credentials.Value{}, fmt.Errorf("there are no credentials: set accessKey and secretKey, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role (%w)", err)
}

// ask fetches credentials from one place.
func ask(cc *credentials.CredContext, what string, place credentials.Provider) (credentials.Value, error) {
	found, err := place.RetrieveWithCredContext(cc)
	if err == nil && (found.AccessKeyID == "" || found.SecretAccessKey == "") {
		err = errors.New("it has no keys")
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("getting the credentials of %s: %w", what, err)
	}
	return found, nil
}

func (s *source) profile(cc *credentials.CredContext, name string) (credentials.Value, error) {
	found, err := ask(cc, fmt.Sprintf("profile %q", name), &credentials.FileAWSCredentials{Profile: name})
	if err == nil {
		s.until = time.Now().Add(profileLife)
	}
	return found, err
}

func (s *source) assumeRole(cc *credentials.CredContext, base credentials.Value) (credentials.Value, error) {
	c := s.settings
	return ask(cc, "role "+c.RoleARN, &credentials.STSAssumeRole{
		Client: s.stsClient(), STSEndpoint: s.stsEndpoint(),
		Options: credentials.STSAssumeRoleOptions{
			AccessKey: base.AccessKeyID, SecretKey: base.SecretAccessKey, SessionToken: base.SessionToken,
			Location: cmp.Or(s.region, "us-east-1"), RoleARN: c.RoleARN, RoleSessionName: "forebay",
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
