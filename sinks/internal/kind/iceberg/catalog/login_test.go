package catalog_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/httplogin"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
)

// admitting is a catalog that answers 401 to the requests that ok refuses.
func admitting(t *testing.T, ok func(*http.Request) bool) *catalogtest.Server {
	t.Helper()
	server := catalogtest.New(t)
	server.SetHook(func(r *http.Request, _ func()) int {
		if !ok(r) {
			return http.StatusUnauthorized
		}
		return catalogtest.Pass
	})
	return server
}

func TestATokenIsReadAgain(t *testing.T) {
	server := admitting(t, func(r *http.Request) bool {
		return r.Header.Get("Authorization") == "Bearer new" && r.Header.Get("Polaris-Realm") == "eu"
	})
	a := catalog.Access{Catalog: server.URL, Keys: httplogin.Keys{Token: "old", Headers: map[string]setting.Secret{"Polaris-Realm": "eu"}}}
	env := sinks.Env{Reread: func(key string) (setting.Secret, bool) { return "new\n", key == "token" }}
	_, err := client(t, a, env).CreateTable(t.Context(), orders())
	is(t, err, nil)
}

func TestOAuthOverTLS(t *testing.T) {
	var valid atomic.Int32
	routes := http.NewServeMux()
	routes.Handle("/", admitting(t, func(r *http.Request) bool {
		return r.Header.Get("Authorization") == fmt.Sprint("Bearer t", valid.Load())
	}))
	routes.HandleFunc("POST /v1/oauth/tokens", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if secret := r.FormValue("client_secret"); secret != "right" || r.FormValue("scope") != "catalog" || r.Header.Get("Realm") != "eu" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"invalid_client","error_description":%q}`, secret)
			return
		}
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":3600}`, valid.Add(1))
	})
	server := httptest.NewTLSServer(routes)
	defer server.Close()
	ca := t.TempDir() + "/ca.pem"
	is(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600), nil)
	with := func(secret setting.Secret) *catalog.Client {
		login := &setting.OAuth{ClientID: "forebay", ClientSecret: secret}
		return client(t, catalog.Access{
			Catalog: server.URL, Keys: httplogin.Keys{TLS: &setting.ClientTLS{CA: ca}, OAuth: login, Headers: map[string]setting.Secret{"Realm": "eu"}},
		}, sinks.Env{})
	}

	if _, err := with("s3cret").LoadTable(t.Context()); !strings.Contains(fmt.Sprint(err), "invalid_client [redacted]") {
		t.Errorf("a wrong secret gives %v", err)
	}
	c := with("right")
	_, err := c.CreateTable(t.Context(), orders())
	is(t, err, nil)
	if issued := valid.Swap(10); issued != 1 { // revokes it
		t.Errorf("%d tokens were issued, want one", issued)
	}
	_, err = c.LoadTable(t.Context())
	is(t, err, nil)
}

func TestAnotherTokenServerGetsNoHeaders(t *testing.T) {
	tokens := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"t%s"}`, r.Header.Get("Api-Key"))
	})
	server := admitting(t, func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer t" })
	login := &setting.OAuth{TokenURL: tokens, ClientID: "forebay", ClientSecret: "right"}
	a := catalog.Access{Catalog: server.URL, Keys: httplogin.Keys{OAuth: login, Headers: map[string]setting.Secret{"Api-Key": "k"}}}
	_, err := client(t, a, sinks.Env{}).CreateTable(t.Context(), orders())
	is(t, err, nil)
}

// signed checks a request as it arrives, without the SDK. The path is escaped a second time.
func signed(r *http.Request, secret string) bool {
	part := regexp.MustCompile(`Credential=AK/(\d+/eu-west-1/glue/aws4_request), SignedHeaders=(.+), Signature=(.+)`).
		FindStringSubmatch(r.Header.Get("Authorization"))
	if part == nil {
		return false
	}
	r.Header.Set("Host", r.Host)
	request := fmt.Appendf(nil, "%s\n%s\n%s\n", r.Method, strings.ReplaceAll(r.URL.EscapedPath(), "%", "%25"), r.URL.RawQuery)
	for name := range strings.SplitSeq(part[2], ";") {
		request = fmt.Appendf(request, "%s:%s\n", name, r.Header.Get(name))
	}
	body, _ := io.ReadAll(r.Body)
	request = fmt.Appendf(request, "\n%s\n%x", part[2], sha256.Sum256(body))
	last := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), part[1], sha256.Sum256(request))
	key := []byte("AWS4" + secret)
	for _, text := range append(strings.Split(part[1], "/"), last) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return hex.EncodeToString(key) == part[3]
}

func TestSigV4(t *testing.T) {
	for key, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_PROFILE": "", "AWS_ACCESS_KEY_ID": "AK", "AWS_SECRET_ACCESS_KEY": "of the chain", "AWS_SESSION_TOKEN": "session",
	} {
		t.Setenv(key, value)
	}
	for secret, keys := range map[string]setting.AWS{
		"of the chain": {Region: "eu-west-1"},
		"of the file":  {Region: "eu-west-1", AccessKey: "AK", SecretKey: "of the file", SessionToken: "session"},
	} {
		server := admitting(t, func(r *http.Request) bool {
			return signed(r, secret) && r.Header.Get("X-Amz-Security-Token") == "session"
		})
		a := catalog.Access{Catalog: server.URL, Warehouse: "1:s3tablescatalog/b", Keys: httplogin.Keys{SigV4: &httplogin.SigV4{Service: "glue", AWS: keys}}}
		_, err := client(t, a, sinks.Env{}).CreateTable(t.Context(), orders())
		is(t, err, nil)
	}
}

func TestBadKeysAreReported(t *testing.T) {
	const good = "http://127.0.0.1"
	for want, a := range map[string]catalog.Access{
		"":                                  {Catalog: "https://s3tables.eu-west-1.amazonaws.com/iceberg", Keys: httplogin.Keys{SigV4: &httplogin.SigV4{}}},
		"catalog":                           {Catalog: "thrift://127.0.0.1"},
		"catalog catalog":                   {Catalog: "http://u:s3cret@127.0.0.1?key=s3cret"},
		"accessDelegation tls":              {Catalog: good, AccessDelegation: "remote-signing", Keys: httplogin.Keys{TLS: &setting.ClientTLS{}}},
		"headers token":                     {Catalog: good, Keys: httplogin.Keys{Token: "t", Headers: map[string]setting.Secret{"a b": "", "authorization": ""}}},
		"oauth.clientID oauth.clientSecret": {Catalog: good, Keys: httplogin.Keys{OAuth: &setting.OAuth{}}},
		"sigv4.service sigv4.region":        {Catalog: good, Keys: httplogin.Keys{SigV4: &httplogin.SigV4{}}},
	} {
		var keys []string
		shown := a.URL()
		a.ValidateAccess(func(key, format string, args ...any) {
			keys, shown = append(keys, key), shown+fmt.Sprintf(format, args...)
		})
		if strings.Join(keys, " ") != want || strings.Contains(shown, "s3cret") {
			t.Errorf("reported %q, want %q: %s", keys, want, shown)
		}
	}
}
