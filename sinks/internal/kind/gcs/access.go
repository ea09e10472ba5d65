package gcs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const (
	googleEndpoint = "https://storage.googleapis.com"
	// scope leaves the limits to the roles. Federation and impersonation need it.
	scope = "https://www.googleapis.com/auth/cloud-platform"
)

var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`)

// Access holds the keys for address and login. The zero value uses Google's address and the
// application default credentials.
type Access struct {
	Endpoint        string             `toml:"endpoint,omitempty" since:"0.4"`
	TLS             *setting.ClientTLS `toml:"tls,omitempty" since:"0.4"`
	CredentialsFile string             `toml:"credentialsFile,omitempty" file:"other" since:"0.4"`
	Anonymous       bool               `toml:"anonymous,omitempty" since:"0.4"`
}

// ValidateAccess reports each broken rule.
func (a *Access) ValidateAccess(report setting.Report) {
	cloud.ValidateEndpoint(report, a.Endpoint, a.TLS)
	if a.Anonymous && a.CredentialsFile != "" {
		report("anonymous", "cannot be combined with credentialsFile; remove one of the two")
	}
}

// CheckLogin reads the certificates and credentialsFile. It contacts nobody.
func (a *Access) CheckLogin(ctx context.Context) error {
	err := storekind.CheckTLS(a.TLS)
	if a.CredentialsFile != "" {
		if _, bad := a.credentials(ctx); bad != nil {
			err = errors.Join(err, &sinks.SettingError{Key: "credentialsFile", Err: bad})
		}
	}
	return err
}

// OpenLocation gives the folder at gs://bucket/path. Configured keys win over vended ones, and
// vended may be nil.
func (a *Access) OpenLocation(ctx context.Context, _ sinks.Env, location *url.URL, vended storekind.Vended) (store.Store, error) {
	if !bucketName.MatchString(location.Host) {
		return nil, fmt.Errorf("location %s does not specify a valid bucket: expected gs://bucket/folder", location.Redacted())
	}
	access := *a
	if vended != nil && a.Endpoint == "" {
		given, err := vended(ctx)
		if err != nil {
			return nil, err
		}
		access.Endpoint = given["gcs.service.host"]
	}
	b, err := access.open(location.Host, strings.TrimPrefix(location.Path, "/"), vended)
	if err != nil {
		return nil, err
	}
	return b, nil
}

func (a *Access) endpoint() (*url.URL, error) {
	// Google's libraries take an endpoint with the API's path.
	address := strings.TrimSuffix(strings.TrimRight(a.Endpoint, "/"), "/storage/v1")
	return cloud.ParseEndpoint(cmp.Or(address, googleEndpoint))
}

func (a *Access) open(name, prefix string, vended storekind.Vended) (*bucket, error) {
	endpoint, err := a.endpoint()
	if err != nil {
		return nil, &sinks.SettingError{Key: "endpoint", Err: err}
	}
	client, err := cloud.NewClient(&service{access: a, vended: vended}, a.TLS)
	if err != nil {
		return nil, err
	}
	objects, folder := "/storage/v1/b/"+name+"/o", storekind.Folder(prefix)
	return &bucket{
		client: client, objects: endpoint.String() + objects, uploads: endpoint.String() + "/upload" + objects,
		folder: folder, parts: folder + partsPrefix,
	}, nil
}

// logIn returns when ctx ends. Google's library does not, but it has timeouts of its own.
func (a *Access) logIn(ctx context.Context) (string, time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, cloud.LoginTimeout)
	defer cancel()
	var token *oauth2.Token
	done := make(chan error, 1)
	go func() {
		var err error
		token, err = a.fetchToken(ctx)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", time.Time{}, fmt.Errorf("waiting for authentication with Google: %w", context.Cause(ctx))
	case err := <-done:
		if err != nil {
			return "", time.Time{}, err
		}
		return token.AccessToken, token.Expiry, nil
	}
}

// fetchToken looks for the credentials anew, so a replaced key needs no restart.
func (a *Access) fetchToken(ctx context.Context) (*oauth2.Token, error) {
	found, err := a.credentials(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: cloud.LoginTimeout}))
	if err != nil {
		return nil, fmt.Errorf("no usable Google credentials found: set credentialsFile, or set anonymous = true for an emulator (%w)", err)
	}
	token, err := found.TokenSource.Token()
	if err != nil {
		return nil, cloud.LoginFailed("Google", "check the credentials", err)
	}
	return token, nil
}

// credentials contacts no server if a file is configured.
func (a *Access) credentials(ctx context.Context) (*google.Credentials, error) {
	if a.CredentialsFile == "" {
		return google.FindDefaultCredentials(ctx, scope)
	}
	if strings.Contains(a.CredentialsFile, `"`) {
		return nil, errors.New("credentialsFile must be the path of the key file, not its contents")
	}
	if !setting.IsRegular(a.CredentialsFile) {
		return nil, fmt.Errorf("%s does not exist or is not a regular file", a.CredentialsFile)
	}
	content, err := os.ReadFile(a.CredentialsFile)
	if err != nil {
		return nil, err
	}
	var head struct{ Type google.CredentialsType }
	if json.Unmarshal(content, &head) != nil || head.Type == "" {
		return nil, fmt.Errorf("%s does not contain credentials: expected the JSON key of a service account", a.CredentialsFile)
	}
	return google.CredentialsFromJSONWithType(ctx, content, head.Type, scope)
}
