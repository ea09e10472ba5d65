package catalog

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/sinks"
)

// answering is a catalog without a network, so that time can be virtual.
type answering func(*http.Request) (string, error)

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) {
	text, err := a(r)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(text))}, nil
}

func (a answering) client(t *testing.T) *Client {
	t.Helper()
	c, err := New(&Access{Catalog: "http://127.0.0.1"}, sinks.Env{}, Name{[]string{"db"}, "t"})
	if err != nil {
		t.Fatal(err)
	}
	c.rest.http.Transport = a
	return c
}

func TestASilentCatalogIsNamedWithinSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := answering(func(r *http.Request) (string, error) {
			<-r.Context().Done()
			return "", r.Context().Err()
		}).client(t).LoadTable(t.Context())
		if took := time.Since(began); took > 10*time.Second || !strings.Contains(fmt.Sprint(err), "Check that the catalog is running") {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestVendedCredentialsAreRenewed(t *testing.T) {
	for _, key := range []string{"s3.session-token-expires-at-ms", "gcs.oauth2.token-expires-at", "adls.sas-token-expires-at-ms.a"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var outage error
			c := answering(func(*http.Request) (string, error) {
				return fmt.Sprintf(`{"defaults":{},"config":{"issued":"%s",%q:"%d"},"metadata":{"table-uuid":"u","location":"l",
"schemas":[{"type":"struct","fields":[]}],"partition-specs":[{"fields":[]}]}}`,
					time.Since(began), key, time.Now().Add(4*time.Minute).UnixMilli()), outage
			}).client(t)
			for minute, step := range []struct {
				outage error
				issued string
			}{{nil, "0s"}, {nil, "0s"}, {nil, "2m0s"}, {io.EOF, "2m0s"}, {io.EOF, "2m0s"}, {io.EOF, "2m0s"}, {io.EOF, ""}, {nil, "7m0s"}} {
				outage = step.outage
				if got, err := c.Vended(t.Context()); got["issued"] != step.issued || (err != nil) != (step.issued == "") {
					t.Errorf("minute %d: got %v, %v; want those issued at %q", minute, got, err, step.issued)
				}
				time.Sleep(time.Minute)
			}
		})
	}
}
