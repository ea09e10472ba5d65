package azure

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"forebay/internal/base/auth"
	"forebay/sinks"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const (
	// version is the first version of the API with the tier Cold.
	version = "2021-12-02"
	scope   = "https://storage.azure.com/.default"
)

// service is the Blob API of one account, as a [cloud.Service].
type service struct {
	access  *Access
	env     sinks.Env
	account string
	// vended is nil without a catalog.
	vended func(context.Context) (login, error)
	// entra carries the requests for tokens. With nil, Microsoft's library chooses.
	entra  policy.Transporter
	tokens auth.Cache[string]
}

// open returns a folder. It uses address unless the keys give another.
func (s *service) open(address, name, prefix string) (*container, error) {
	l, err := s.access.configured(s.env)
	if err != nil {
		return nil, err
	}
	if l.account != "" && s.account != "" && l.account != s.account {
		return nil, &sinks.SettingError{Key: "connectionString", Err: fmt.Errorf("belongs to a different storage account than %q", s.account)}
	}
	s.account = cmp.Or(s.account, l.account)
	endpoint, err := cloud.ParseEndpoint(cmp.Or(s.access.Endpoint, l.endpoint, address))
	if err != nil {
		return nil, &sinks.SettingError{Key: "endpoint", Err: err}
	}
	// A Data Lake account serves the same files at both names, but the Blob API only at one.
	endpoint.Host = strings.Replace(endpoint.Host, ".dfs.", ".blob.", 1)
	client, err := cloud.NewClient(s, s.access.TLS)
	if err != nil {
		return nil, err
	}
	return &container{client: client, address: endpoint.String() + "/" + name, folder: storekind.Folder(prefix)}, nil
}

func (s *service) Authorize(r *http.Request) error {
	r.Header.Set("X-Ms-Version", version)
	r.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
	r.URL.RawQuery = strings.ReplaceAll(r.URL.RawQuery, "+", "%20")
	l, err := s.access.configured(s.env)
	if s.vended != nil && len(s.access.logins()) == 0 {
		l, err = s.vended(r.Context())
	}
	switch {
	case err != nil:
		return err
	case l.sas != "":
		r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&"+l.signature().Encode(), "&")
		return nil
	case l.key != "":
		return sign(r, s.account, l.key)
	case r.URL.Scheme != "https":
		return errors.New("authentication with Entra ID requires an https endpoint; use https, or set accountKey, sasToken or connectionString")
	case l.token == "":
		l.token, err = s.tokens.Get(r.Context(), s.logIn)
	}
	r.Header.Set("Authorization", "Bearer "+l.token)
	return err
}

// sign follows "Authorize with Shared Key" in the reference of Azure Storage's REST API.
func sign(r *http.Request, account, key string) error {
	secret, err := base64.StdEncoding.DecodeString(key)
	if err != nil {
		return errors.New("the account key is not valid base64")
	}
	if r.ContentLength > 0 {
		r.Header.Set("Content-Length", strconv.FormatInt(r.ContentLength, 10))
	}
	lines := []string{r.Method}
	for _, name := range []string{
		"Content-Encoding", "Content-Language", "Content-Length", "Content-MD5", "Content-Type", "Date",
		"If-Modified-Since", "If-Match", "If-None-Match", "If-Unmodified-Since", "Range",
	} {
		lines = append(lines, r.Header.Get(name))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+r.Header.Get(name))
		}
	}
	lines = append(lines, "/"+account+r.URL.EscapedPath())
	query := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, name+":"+query.Get(name))
	}
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(strings.Join(lines, "\n")))
	r.Header.Set("Authorization", "SharedKey "+account+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}

func (s *service) logIn(ctx context.Context) (string, time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, cloud.LoginTimeout)
	defer cancel()
	var token azcore.AccessToken
	identity, err := s.identity()
	if err == nil {
		token, err = identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{scope}})
	}
	if err != nil {
		return "", time.Time{}, cloud.LoginFailed("Entra ID", "check the identity, or set accountKey, sasToken or connectionString", err)
	}
	return token.Token, token.ExpiresOn, nil
}

// identity turns instance discovery off. The operator chooses the authority, and a private cloud
// cannot ask the public one about it.
func (s *service) identity() (azcore.TokenCredential, error) {
	a, client := s.access, azcore.ClientOptions{Transport: s.entra, Retry: policy.RetryOptions{MaxRetries: 1}}
	switch {
	case a.ClientSecret != "":
		return azidentity.NewClientSecretCredential(a.TenantID, a.ClientID, s.env.Secret("clientSecret", a.ClientSecret),
			&azidentity.ClientSecretCredentialOptions{ClientOptions: client, DisableInstanceDiscovery: true})
	case a.ClientID == "":
		return azidentity.NewDefaultAzureCredential(
			&azidentity.DefaultAzureCredentialOptions{ClientOptions: client, DisableInstanceDiscovery: true})
	case os.Getenv("AZURE_FEDERATED_TOKEN_FILE") != "":
		return azidentity.NewWorkloadIdentityCredential(
			&azidentity.WorkloadIdentityCredentialOptions{ClientOptions: client, DisableInstanceDiscovery: true, ClientID: a.ClientID})
	}
	return azidentity.NewManagedIdentityCredential(
		&azidentity.ManagedIdentityCredentialOptions{ClientOptions: client, ID: azidentity.ClientID(a.ClientID)})
}

// Explain goes by the error's code, because leases and policies share the statuses 409 and 412.
// No error is permanent: credentials are reread, and roles change.
func (s *service) Explain(answer *http.Response, body []byte) error {
	var refusal struct{ Code, Message string }
	_ = xml.Unmarshal(body, &refusal) // the answer to HEAD has only the header
	code, advice := cmp.Or(answer.Header.Get("X-Ms-Error-Code"), refusal.Code, answer.Status), "the object store returned an error"
	switch code {
	case "BlobAlreadyExists", "ConditionNotMet":
		return store.ErrExists
	case "BlobNotFound", "InvalidBlockList":
		return fmt.Errorf("%w: %s", store.ErrNotFound, code)
	case "ContainerNotFound":
		return &store.NoBucketError{Noun: "container"}
	case "AuthenticationFailed", "InvalidAuthenticationInfo", "NoAuthenticationInformation":
		s.tokens.Forget()
		advice = "the object store rejected the credentials: correct or renew them, and check this machine's clock"
	case "AuthorizationFailure":
		advice = "the object store rejected the credentials or this machine's IP address: check the credentials and the storage account's firewall"
	case "AuthorizationPermissionMismatch", "AuthorizationResourceTypeMismatch":
		advice = "access denied: grant the credentials permission to read, write, delete and list blobs, for example with the role Storage Blob Data Contributor"
	}
	if message, _, _ := strings.Cut(refusal.Message, "\n"); message != "" {
		// The rest differs each time.
		code += ": " + message
	}
	return fmt.Errorf("%s (%s)", advice, code)
}
