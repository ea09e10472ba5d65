package s3store

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// mock plays the token service, a container's agent and an instance's metadata service.
func mock(w http.ResponseWriter, r *http.Request) {
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	asJSON := `{"Code":"Success","AccessKeyId":%q,"SecretAccessKey":"s","Token":"t","Expiration":%q}`
	action := r.FormValue("Action")
	switch {
	case r.FormValue("WebIdentityToken") == "token", r.FormValue("ExternalId") == "external":
		fmt.Fprintf(w, `<%[1]sResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><%[1]sResult><Credentials>
<AccessKeyId>%[1]s</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
<Expiration>%[2]s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`, action, until)
	case r.URL.Path == "/container" && r.Header.Get("Authorization") == "token":
		fmt.Fprintf(w, asJSON, "container", until)
	case r.URL.Path == "/latest/api/token":
		fmt.Fprint(w, "session")
	case r.Header.Get("X-aws-ec2-metadata-token") != "session":
		w.WriteHeader(http.StatusForbidden)
	case strings.HasSuffix(r.URL.Path, "/writer"):
		fmt.Fprintf(w, asJSON, "instance", until)
	default:
		fmt.Fprint(w, "writer")
	}
}

// Each step sets up one more source of credentials, which takes precedence over the earlier ones.
func TestCredentials(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(mock))
	defer server.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL)
	token, profiles := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "credentials")
	must(t, os.WriteFile(token, []byte("token"), 0o600))
	const profile = "[%s]\naws_access_key_id = %[1]s\naws_secret_access_key = s\n"
	must(t, os.WriteFile(profiles, []byte(fmt.Sprintf(profile, "default")+fmt.Sprintf(profile, "named")), 0o600))
	s := &Access{Endpoint: server.URL}
	gives := func(want string, variables ...string) {
		t.Helper()
		for i := 0; i < len(variables); i += 2 {
			t.Setenv(variables[i], variables[i+1])
		}
		got, err := bucketOf(t, s).credentials.GetWithContext(nil)
		if (err == nil && got.AccessKeyID != want) || (err != nil && !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("got the key %q and %v, want %q", got.AccessKeyID, err, want)
		}
	}
	gives("no AWS credentials found")
	gives("instance", "AWS_EC2_METADATA_DISABLED", "")
	gives("container", "AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL+"/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token)
	gives("default", "AWS_SHARED_CREDENTIALS_FILE", profiles)
	gives(`retrieving credentials for profile "missing"`, "AWS_PROFILE", "missing")
	gives("AssumeRoleWithWebIdentity", "AWS_WEB_IDENTITY_TOKEN_FILE", token, "AWS_ROLE_ARN", "arn:aws:iam::1:role/web")
	gives("environment", "AWS_ACCESS_KEY_ID", "environment", "AWS_SECRET_ACCESS_KEY", "s")
	s.Profile = "named"
	gives("named")
	s.RoleARN, s.ExternalID = "arn:aws:iam::1:role/writer", "external"
	gives("AssumeRole")
}

// withMock sends all logins to the mock, and sets up a file of profiles.
func withMock(t *testing.T, profiles string) *Access {
	t.Helper()
	server, file := httptest.NewServer(http.HandlerFunc(mock)), filepath.Join(t.TempDir(), "config")
	t.Cleanup(server.Close)
	must(t, os.WriteFile(file, []byte(profiles), 0o600))
	t.Setenv("AWS_CONFIG_FILE", file)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL)
	return &Access{Endpoint: server.URL}
}

func TestTheChainOfTheSDK(t *testing.T) {
	const role = "arn:aws:iam::1:role/writer"
	withMock(t, "[profile base]\naws_access_key_id = base\naws_secret_access_key = s\n"+
		"[profile role]\nsource_profile = base\nexternal_id = external\nrole_arn = "+role+"\n")
	for a, want := range map[Access]string{
		{}:                                 "the AWS SDK could not obtain credentials",
		{Profile: "missing"}:               "cannot load the AWS SDK configuration",
		{Profile: "base"}:                  "base",
		{Profile: "role"}:                  "AssumeRole",
		{AccessKey: "own", SecretKey: "s"}: "own",
		{Profile: "base", RoleARN: role, ExternalID: "external"}: "AssumeRole",
	} {
		a.Credentials = sdkChain
		got, err := bucketOf(t, &a).credentials.GetWithContext(nil)
		if (err == nil && got.AccessKeyID != want) || (err != nil && !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("got the key %q and %v, want %q", got.AccessKeyID, err, want)
		}
	}
}

func TestTemporaryKeysServeWhileTheirRenewalFails(t *testing.T) {
	s := withMock(t, "")
	s.AccessKey, s.SecretKey = "own", "s"
	s.RoleARN, s.ExternalID = "arn:aws:iam::1:role/writer", "external"
	b := bucketOf(t, s)
	for range 2 {
		if got, err := b.credentials.GetWithContext(nil); got.AccessKeyID != "AssumeRole" {
			t.Fatalf("got the key %q and %v", got.AccessKeyID, err)
		}
		b.login.settings.ExternalID = "refused"
		b.login.temporary.MarkStale()
	}
	b.login.temporary.Forget()
	if _, err := b.credentials.GetWithContext(nil); err == nil {
		t.Error("keys that the store has refused still serve")
	}
}

func TestABrokenProfileIsReported(t *testing.T) {
	var logged strings.Builder
	a := withMock(t, "[default]\naws_secret_access_key hidden\n")
	b, err := a.Open(sinks.Env{Logger: slog.New(slog.NewTextHandler(&logged, nil))}, "lake", "")
	must(t, err)
	_, err = b.credentials.GetWithContext(nil)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "")
	if got, err := b.credentials.GetWithContext(nil); got.AccessKeyID != "instance" {
		t.Errorf("got the key %q and %v", got.AccessKeyID, err)
	}
	for _, said := range []string{fmt.Sprint(err), logged.String()} {
		if !strings.Contains(said, "key = value") || strings.Contains(said, "hidden") {
			t.Errorf("it says %q", said)
		}
	}
}

func TestTheOutputOfACredentialProcessIsNotQuoted(t *testing.T) {
	a := withMock(t, "[default]\ncredential_process = echo AWS_SECRET_ACCESS_KEY=hidden\n")
	a.Credentials = sdkChain
	for _, a.RoleARN = range []string{"", "arn:aws:iam::1:role/writer"} {
		_, err := bucketOf(t, a).credentials.GetWithContext(nil)
		if said := fmt.Sprint(err); !strings.Contains(said, "credential_process") || strings.Contains(said, "hidden") {
			t.Errorf("it says %q", said)
		}
	}
}

func TestVendedKeysComeAfterConfiguredOnes(t *testing.T) {
	said := map[string]string{"s3.endpoint": "http://127.0.0.1:1", "s3.secret-access-key": "s"}
	for a, want := range map[Access]string{{}: "first second ", {AccessKey: "own", SecretKey: "s"}: "own own "} {
		s, err := a.OpenLocation(t.Context(), sinks.Env{}, &url.URL{Scheme: "s3", Host: "lake", Path: "/a/b"},
			func(context.Context) (map[string]string, error) { return said, nil })
		must(t, err)
		b, got := s.(*Bucket), ""
		for _, said["s3.access-key-id"] = range []string{"first", "second"} {
			keys, err := b.credentials.GetWithContext(nil)
			must(t, err)
			got += keys.AccessKeyID + " "
		}
		if got != want || b.folder != "a/b/" || b.client.EndpointURL().Port() != "1" {
			t.Errorf("got the keys %q for %s at %s", got, b.folder, b.client.EndpointURL())
		}
	}
}

func TestSecretsAreReadAgain(t *testing.T) {
	var today setting.Secret
	a := Access{AccessKey: "a", SecretKey: "s"}
	b, err := a.Open(sinks.Env{Reread: func(key string) (setting.Secret, bool) { return today, key == "secretKey" }}, "lake", "")
	must(t, err)
	for _, today = range []setting.Secret{"first", "second"} {
		if got, err := b.credentials.GetWithContext(nil); err != nil || got.SecretAccessKey != string(today) {
			t.Errorf("got %q and %v", got.SecretAccessKey, err)
		}
	}
}

// TestMain keeps the tests away from the credentials and the metadata service of this machine.
func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name)
		}
	}
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	_ = os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	_ = os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func bucketOf(t testing.TB, a *Access) *Bucket {
	t.Helper()
	b, err := a.Open(sinks.Env{}, "lake", "p")
	must(t, err)
	t.Cleanup(b.Close)
	return b
}
