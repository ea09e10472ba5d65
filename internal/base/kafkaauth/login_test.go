package kafkaauth

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"forebay/internal/base/auth/awsauth"
	"forebay/internal/base/setting"
)

// Logins at a real broker are in gateway/internal/test/e2e. These tests need no broker.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, content string) string {
	t.Helper()
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func fixed(s *setting.SASL) *Login { return NewLogin(func() *setting.SASL { return s }) }

func withOAuth(o setting.OAuth) *setting.SASL {
	return &setting.SASL{Mechanism: setting.OAuthBearer, OAuth: &o}
}

// sent returns the token that franz-go would send.
func sent(t *testing.T, l *Login) (string, error) {
	t.Helper()
	_, first, err := l.Authenticate(t.Context(), "127.0.0.1:1")
	_, rest, _ := strings.Cut(string(first), "auth=Bearer ")
	token, _, _ := strings.Cut(rest, "\x01")
	return token, err
}

func wantToken(t *testing.T, l *Login, want string) {
	t.Helper()
	if got, err := sent(t, l); got != want || err != nil {
		t.Fatalf("the token is %q, %v; want %q", got, err, want)
	}
}

func wantError(t *testing.T, err error, says, hides string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), hides) {
		t.Errorf("got %v, want an error that says %q and not %q", err, says, hides)
	}
}

func TestClientCredentials(t *testing.T) {
	var issued atomic.Int64
	var down atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, secret, basic := r.BasicAuth()
		if !basic {
			secret = r.FormValue("client_secret")
		}
		switch {
		case down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case !strings.HasPrefix(secret, "good") || r.FormValue("scope") != "a b" || r.FormValue("audience") != "kafka":
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"invalid_client","error_description":"%s is wrong"}`, secret)
		default:
			fmt.Fprintf(w, `{"access_token":"t%d","token_type":"Bearer","expires_in":3600}`, issued.Add(1))
		}
	}))
	defer server.Close()
	ca := write(t, filepath.Join(t.TempDir(), "ca"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	o := setting.OAuth{
		TokenURL: server.URL, ClientID: "id", ClientSecret: "hunter2", Scopes: []string{"a", "b"}, Audience: "kafka", CA: ca,
		Extensions: map[string]string{"logicalCluster": "lkc-1"},
	}
	l := NewLogin(func() *setting.SASL { return withOAuth(o) })
	_, err := sent(t, l)
	wantError(t, err, "401 Unauthorized invalid_client", "hunter2")

	o.ClientSecret = "good"
	wantToken(t, l, "t1")
	c := sarama.NewConfig()
	check(t, l.Configure(t.Context(), c))
	check(t, c.Validate())
	if got, err := c.Net.SASL.TokenProvider.Token(); err != nil || got.Token != "t1" || got.Extensions["logicalCluster"] != "lkc-1" {
		t.Errorf("sarama gets %v, %v; want the same token, and the extension", got, err)
	}
	if _, first, _ := l.Authenticate(t.Context(), ""); !strings.Contains(string(first), "\x01logicalCluster=lkc-1\x01") {
		t.Errorf("franz-go sends %q, want the extension", first)
	}
	l.unconfirmed.Store(new(time.Now().Add(-maxUnconfirmed)))
	_, _, err = bearerSession{login: l}.Challenge(nil)
	check(t, err)
	wantToken(t, l, "t1")
	l.unconfirmed.Store(new(time.Now().Add(-maxUnconfirmed)))
	wantToken(t, l, "t2")
	o.ClientSecret = "good too"
	wantToken(t, l, "t3")

	down.Store(true)
	l.Refused()
	wantToken(t, l, "t3")
	l.tokens.Forget()
	_, err = sent(t, l)
	wantError(t, err, "503", "t3")
}

func TestTheSecretFollowsNoRedirect(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it was followed") }))
	defer other.Close()
	server := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer server.Close()
	_, err := sent(t, fixed(withOAuth(setting.OAuth{TokenURL: server.URL + "?key=hunter2", ClientID: "id", ClientSecret: "hunter2"})))
	wantError(t, err, "307", "hunter2")
}

func TestATokenFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	s := withOAuth(setting.OAuth{TokenFile: path})
	check(t, Check(s))
	_, err := sent(t, fixed(s))
	wantError(t, err, "no such file", "\x00")
	for _, content := range []string{`{"access_token":"hunter2"}`, "hunter2!a", "hunter2 hunter2"} {
		write(t, path, content)
		_, err = sent(t, fixed(s))
		wantError(t, err, "a token for Kafka may contain only", "hunter2")
	}

	l := fixed(s)
	for _, step := range [][2]string{{"a.b.c\n", "a.b.c"}, {"\ufeffBearer d.e.f\r\n", "d.e.f"}, {"", "d.e.f"}} {
		write(t, path, step[0])
		wantToken(t, l, step[1])
	}
	check(t, os.Remove(path))
	check(t, syscall.Mkfifo(path, 0o600))
	_, err = sent(t, fixed(s))
	wantError(t, err, "not a regular file", "\x00")
}

// withoutAWS hides this machine's AWS files and variables from the SDK. It also points all the
// SDK's endpoints at sts.
func withoutAWS(t *testing.T, sts string) {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	empty := write(t, filepath.Join(t.TempDir(), "empty"), "")
	t.Setenv("AWS_CONFIG_FILE", empty)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", empty)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", sts)
	t.Setenv("AWS_ENDPOINT_URL", sts)
}

func TestMSKTokensAreSigned(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=OWN/") || r.FormValue("RoleSessionName") != awsauth.RoleSession ||
			r.FormValue("ExternalId") != "shop" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE</AccessKeyId>
<SecretAccessKey>hunter2</SecretAccessKey><SessionToken>session</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	}))
	defer sts.Close()
	withoutAWS(t, sts.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "ENV")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", write(t, filepath.Join(t.TempDir(), "credentials"),
		"[msk]\naws_access_key_id = PROFILE\naws_secret_access_key = hunter2\n"))
	for key, a := range map[string]setting.AWS{
		"OWN":     {AccessKey: "OWN", SecretKey: "hunter2"},
		"ROLE":    {AccessKey: "OWN", SecretKey: "hunter2", RoleARN: "arn:aws:iam::123456789012:role/forebay", ExternalID: "shop"},
		"ENV":     {},
		"PROFILE": {Profile: "msk"},
	} {
		a.Region = "eu-central-1"
		l, c := fixed(&setting.SASL{Mechanism: setting.AWSMSKIAM, AWS: &a}), sarama.NewConfig()
		token, err := sent(t, l)
		check(t, err)
		text, err := base64.RawURLEncoding.DecodeString(token)
		check(t, err)
		signed, err := url.Parse(string(text))
		check(t, err)
		q := signed.Query()
		if credential := q.Get("X-Amz-Credential"); !strings.HasPrefix(credential, key+"/") ||
			!strings.HasSuffix(credential, "/eu-central-1/kafka-cluster/aws4_request") ||
			q.Get("Action") != "kafka-cluster:Connect" || len(q.Get("X-Amz-Signature")) != 64 {
			t.Errorf("%s: the token is %s", key, text)
		}
		check(t, l.Configure(t.Context(), c))
		if got, err := c.Net.SASL.TokenProvider.Token(); err != nil || got.Token != token ||
			c.Net.SASL.Mechanism != sarama.SASLTypeOAuth || l.Name() != "OAUTHBEARER" {
			t.Errorf("%s: sarama gets %v, %v by %s, and franz-go uses %s", key, got, err, c.Net.SASL.Mechanism, l.Name())
		}
	}
}

func TestKerberosFilesAreChecked(t *testing.T) {
	dir := t.TempDir()
	keys := keytab.New()
	check(t, keys.AddEntry("alice", "A.TEST", "password", time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96))
	whole, err := keys.Marshal()
	check(t, err)
	key := string(keys.Entries[0].Key.KeyValue)
	for name, c := range map[string]struct{ user, config, keytab, says string }{
		"all is well":   {"alice", "[libdefaults]\r\ndefault_realm = A.TEST\r\n", string(whole), ""},
		"no realm":      {"alice", "", string(whole), `include the realm in the user name, as in "alice@REALM"`},
		"another user":  {"bob@A.TEST", "", string(whole), "no key for bob@A.TEST, only for [alice@A.TEST]"},
		"a torn keytab": {"alice@A.TEST", "", string(whole[:len(whole)-1]), "is truncated"},
	} {
		err := Check(&setting.SASL{Mechanism: setting.GSSAPI, User: c.user, Kerberos: &setting.Kerberos{
			Config: write(t, filepath.Join(dir, "krb5.conf"), c.config), Keytab: write(t, filepath.Join(dir, "keytab"), c.keytab),
		}})
		t.Run(name, func(t *testing.T) {
			if c.says == "" {
				check(t, err)
				return
			}
			wantError(t, err, c.says, key)
		})
	}
}

func TestTLSKeepsTheLastGoodFiles(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca")
	current := RenewingTLS(func() *setting.ClientTLS { return &setting.ClientTLS{CA: ca} })
	if _, err := current(); err == nil {
		t.Fatal("a missing file gives no error")
	}
	write(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	good, err := current()
	check(t, err)
	write(t, ca, "half of a")
	if now, err := current(); err != nil || !now.RootCAs.Equal(good.RootCAs) {
		t.Errorf("got %v, want the last authorities", err)
	}
}

func TestChangedSettingsApplyToTheNextLogin(t *testing.T) {
	s := &setting.SASL{Mechanism: setting.ScramSHA512, User: "a", Password: "1"}
	l := NewLogin(func() *setting.SASL { return s })
	for _, s = range []*setting.SASL{{Mechanism: setting.Plain, User: "b", Password: "2"}, nil} {
		if _, first, err := l.Authenticate(t.Context(), ""); err != nil || l.Name() != setting.Plain || string(first) != "\x00b\x002" {
			t.Errorf("it sends %q by %s, %v", first, l.Name(), err)
		}
	}
}
