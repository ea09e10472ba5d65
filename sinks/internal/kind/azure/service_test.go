package azure

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/cloud/cloudtest"
	"forebay/sinks/store/storetest"
)

// entra answers every request of Microsoft's library, so that none leaves the process. Its token
// names the client and the proof that it gave.
type entra struct{}

func (entra) Do(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	switch proof := cmp.Or(r.FormValue("client_secret"), r.FormValue("client_assertion"), "machine"); {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		fmt.Fprintf(w, `{"token_endpoint":"%s/token","authorization_endpoint":"%[1]s/authorize","issuer":"%[1]s/v2.0"}`, "https://"+r.URL.Host+"/tenant")
	case proof == "wrong":
		http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
	default:
		fmt.Fprintf(w, `{"access_token":"%s %s","token_type":"Bearer","expires_in":3600}`, r.FormValue("client_id"), proof)
	}
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

func TestIdentities(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AZURE_") {
			t.Setenv(name, "")
			must(t, os.Unsetenv(name))
		}
	}
	mock := cloudtest.Serve(t, http.NotFound)
	t.Setenv("AZURE_TOKEN_CREDENTIALS", "prod") // no command line tools
	t.Setenv("AZURE_AUTHORITY_HOST", "https://"+mock)
	t.Setenv("IDENTITY_ENDPOINT", "http://"+mock)
	t.Setenv("IDENTITY_HEADER", "header")
	authorize := func(scheme string, a Access) (string, error) {
		s, r := &service{access: &a, entra: entra{}}, httptest.NewRequest(http.MethodGet, scheme+"://"+mock+"/", nil)
		err := s.Authorize(r)
		return r.Header.Get("Authorization"), err
	}
	sends := func(a Access, want string) {
		t.Helper()
		if got, err := authorize("https", a); got != "Bearer "+want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	sends(Access{}, " machine")
	sends(Access{ClientID: "assigned"}, "assigned machine")
	sends(Access{TenantID: "tenant", ClientID: "app", ClientSecret: "secret"}, "app secret")
	file := t.TempDir() + "/token"
	must(t, os.WriteFile(file, []byte("federated"), 0o600))
	t.Setenv("AZURE_FEDERATED_TOKEN_FILE", file)
	t.Setenv("AZURE_TENANT_ID", "tenant")
	t.Setenv("AZURE_CLIENT_ID", "pod")
	sends(Access{}, "pod federated")
	sends(Access{ClientID: "other"}, "other federated")
	t.Setenv("AZURE_CLIENT_SECRET", "variable")
	sends(Access{}, "pod variable")

	_, err := authorize("https", Access{TenantID: "tenant", ClientID: "app", ClientSecret: "wrong"})
	cloudtest.Says(t, err, "invalid_client")
	_, err = authorize("http", Access{})
	cloudtest.Says(t, err, "requires an https endpoint")
}

func TestASignatureIsRereadAndNeverShown(t *testing.T) {
	s := settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, r.FormValue("sig"))
	}))
	s.AccountKey, s.SASToken = "", "sig=old"
	fresh := s.SASToken
	c, err := s.open(sinks.Env{Reread: func(key string) (sinks.Secret, bool) { return fresh, key == "sasToken" }})
	must(t, err)
	defer c.Close()
	fresh = "sig=new+secret"
	if got, err := c.Get(t.Context(), "file"); string(got) != "new+secret" {
		t.Errorf("got %q and %v", got, err)
	}
	r := c.request(http.MethodDelete, "file")
	r.Once = true
	if _, err := c.client.Do(t.Context(), r); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}

func TestListingsHavePagesAndDirectories(t *testing.T) {
	s := settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "\ufeff<EnumerationResults>", map[string]string{
			"":  `<Blobs><Blob><Name>p/d</Name><Properties><ResourceType>directory</ResourceType></Properties></Blob></Blobs><NextMarker>1</NextMarker>`,
			"1": `<Blobs/><NextMarker>2</NextMarker>`,
			"2": `<Blobs><Blob><Name>p/d/%20</Name></Blob><Blob><Name Encoded="true">p%2F%EF%BF%BF</Name></Blob></Blobs><NextMarker/>`,
		}[r.FormValue("marker")], "</EnumerationResults>")
	}))
	s.Prefix = "p"
	if got := storetest.Names(t, containerOf(t, s), ""); !slices.Equal(got, []string{"d/%20", "\uffff"}) {
		t.Errorf("got %q", got)
	}
}

// TestAddresses sends no request.
func TestAddresses(t *testing.T) {
	for connection, want := range map[setting.Secret]string{
		"UseDevelopmentStorage=true":                            "127.0.0.1:10000/devstoreaccount1",
		"AccountName=abc;AccountKey=YQ==":                       "abc.blob.core.windows.net",
		"AccountName=abc;EndpointSuffix=core.chinacloudapi.cn;": "abc.blob.core.chinacloudapi.cn",
	} {
		s := &Settings{Container: "lake", Access: Access{ConnectionString: connection}}
		if got := containerOf(t, s).destination(); got != "azure:"+want+"/lake/" {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	location, _ := url.Parse("abfss://lake@abc.dfs.core.windows.net/a/b")
	s, err := new(Access).OpenLocation(t.Context(), sinks.Env{}, location, nil)
	must(t, err)
	if got := s.(*container).destination(); got != "azure:abc.blob.core.windows.net/lake/a/b/" {
		t.Errorf("got %s", got)
	}
}

func TestBadSettings(t *testing.T) {
	for key, change := range map[string]func(*Settings){
		"account":          func(s *Settings) { s.Account = "" },
		"container":        func(s *Settings) { s.Container = "lake/clicks" },
		"endpoint":         func(s *Settings) { s.Endpoint += "?sig=secret" },
		"accountKey":       func(s *Settings) { s.AccountKey = "not base64" },
		"sasToken":         func(s *Settings) { s.AccountKey, s.SASToken = "", "https://host/lake?sv=1&sig=secret" },
		"connectionString": func(s *Settings) { s.AccountKey, s.ConnectionString = "", "AccountName=other" },
		"clientID":         func(s *Settings) { s.ClientID = "a second login" },
		"clientSecret":     func(s *Settings) { s.ClientSecret = "alone" },
		"accessTier":       func(s *Settings) { s.AccessTier = "Archive" },
	} {
		s := settingsAt("127.0.0.1:1")
		change(s)
		if got := cloudtest.Problems(t, s); got != key {
			t.Errorf("got problems of %q, want one of %q", got, key)
		}
	}
}
