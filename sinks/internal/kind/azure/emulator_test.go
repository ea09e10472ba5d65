package azure

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format/formattest"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/cloud/cloudtest"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

var must = cloudtest.Must

func settingsAt(addr string) *Settings {
	return &Settings{
		Account: testserver.AzureAccount, Container: "lake", Prefix: "p/" + rand.Text(), Files: storekind.DefaultFiles(),
		Access: Access{Endpoint: "http://" + addr + "/" + testserver.AzureAccount, AccountKey: testserver.AzureKey},
	}
}

func containerOf(t testing.TB, s *Settings) *container {
	t.Helper()
	c, err := s.open(sinks.Env{})
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func start(t *testing.T) cloudtest.Driver {
	addr := testserver.Azurite(t).Addr
	return cloudtest.Driver{Kind: Kind(), Addr: addr, At: func(t testing.TB, addr string, files storekind.Files) (sinks.Settings, store.Store) {
		s := settingsAt(addr)
		s.Files = files
		return s, containerOf(t, s)
	}}
}

func TestAzurite(t *testing.T) {
	d := start(t)
	d.Run(t)
	for name, run := range map[string]func(*testing.T, string){
		"logins": logins, "vended": vended, "taken names": takenNames, "state and tier": stateAndTier, "purge": purge,
		"trailing dots": trailingDots,
	} {
		t.Run(name, func(t *testing.T) { run(t, d.Addr) })
	}
}

// sas returns a signature for the container.
func sas(permissions string) string {
	const expiry, version = "2999-01-01T00:00:00Z", "2015-04-05"
	key, _ := base64.StdEncoding.DecodeString(testserver.AzureKey)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s\n\n%s\n/blob/%s/lake\n\n\n\n%s\n\n\n\n\n", permissions, expiry, testserver.AzureAccount, version)
	return url.Values{
		"sv": {version}, "sr": {"c"}, "sp": {permissions}, "se": {expiry}, "sig": {base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}.Encode()
}

func logins(t *testing.T, addr string) {
	endpoint := settingsAt(addr).Endpoint
	for _, a := range []Access{
		{Endpoint: endpoint, SASToken: setting.Secret("?" + sas("rwdl"))},
		{ConnectionString: setting.Secret("BlobEndpoint=" + endpoint + "/;SharedAccessSignature=" + sas("rwdl"))},
		{ConnectionString: setting.Secret("BlobEndpoint=" + endpoint + ";AccountName=forebay;AccountKey=" + testserver.AzureKey)},
	} {
		s := settingsAt(addr)
		s.Account, s.Access = "", a
		cloudtest.Deliver(t, cloudtest.Open(t, s), formattest.Large(1, 1, 1))
	}
	for says, change := range map[string]func(*Settings){
		"the container does not exist": func(s *Settings) { s.Container = "other" },
		"rejected the credentials":     func(s *Settings) { s.AccountKey = "d3Jvbmc=" },
		"access denied":                func(s *Settings) { s.AccountKey, s.SASToken = "", setting.Secret(sas("rl")) },
	} {
		s := settingsAt(addr)
		change(s)
		cloudtest.Says(t, containerOf(t, s).PutIfAbsent(t.Context(), "file", nil), says)
	}
}

func vended(t *testing.T, addr string) {
	const host = "forebay.dfs.invalid"
	given := map[string]string{"adls.connection-string." + host: settingsAt(addr).Endpoint, "adls.sas-token." + host: sas("rl")}
	open := func(a Access) store.Store {
		s, err := a.OpenLocation(t.Context(), sinks.Env{}, &url.URL{Scheme: "abfss", User: url.User("lake"), Host: host, Path: "/table"},
			func(context.Context) (map[string]string, error) { return given, nil })
		must(t, err)
		t.Cleanup(s.Close)
		return s
	}
	s := open(Access{})
	cloudtest.Says(t, s.PutIfAbsent(t.Context(), "a", nil), "access denied")
	must(t, open(Access{AccountKey: testserver.AzureKey}).PutIfAbsent(t.Context(), "a", nil))
	given["adls.sas-token."+host] = sas("rwdl")
	must(t, s.PutIfAbsent(t.Context(), "b", nil))
}

func takenNames(t *testing.T, addr string) {
	for content, want := range map[string]error{"restored": store.ErrExists, "": errEmpty} {
		c := containerOf(t, settingsAt(addr))
		must(t, c.PutIfAbsent(t.Context(), "file", []byte(content)))
		u := cloudtest.Upload(t, c, "file", "a")
		if err := c.Complete(t.Context(), u); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// purge asks for the list of blocks. It cannot try a late commit, which Azurite would still take.
func purge(t *testing.T, addr string) {
	c := containerOf(t, settingsAt(addr))
	blocks := c.request(http.MethodGet, cloudtest.Upload(t, c, "file", "a").Name)
	blocks.Query = url.Values{"comp": {"blocklist"}, "blocklisttype": {"uncommitted"}}
	_, err := c.client.Do(t.Context(), blocks)
	must(t, err)
	must(t, c.Delete(t.Context(), "file"))
	if left, err := c.client.Do(t.Context(), blocks); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("got %s and %v", left, err)
	}
}

func stateAndTier(t *testing.T, addr string) {
	s := settingsAt(addr)
	s.Prefix, s.StatePrefix, s.AccessTier = "both/data", "both/state", "Cool"
	cloudtest.Deliver(t, cloudtest.Open(t, s), formattest.Large(1, 1, 1))
	c := containerOf(t, s)
	listed, err := c.client.Do(t.Context(), cloud.Request{
		Method: http.MethodGet, URL: c.address, Query: url.Values{"restype": {"container"}, "comp": {"list"}, "prefix": {"both/"}},
	})
	must(t, err)
	if got, cool := storetest.Names(t, c, ""), strings.Count(string(listed), ">Cool<"); len(got) != 1 || cool != 1 {
		t.Errorf("the prefix has %q, and %d blobs are cool", got, cool)
	}
}

func TestSpeed(t *testing.T) {
	n := formattest.Scaled(t, 128<<10)
	start(t).Speed(t, n)
}
