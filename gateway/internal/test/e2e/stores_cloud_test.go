package e2e_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"

	"forebay/internal/test/testserver"
)

// gcsStore gets runs as Parquet files. Its emulator would not survive a kill.
func gcsStore(t *testing.T) store {
	endpoint := "http://" + testserver.FakeGCS(t).Addr
	sinks := fmt.Sprintf(`
[sinks.gcs]
%s
gcs = { endpoint = %q, anonymous = true, bucket = "lake", prefix = "views", format = "parquet" }
`, shortRuns, endpoint)
	return store{name: "gcs", sinks: sinks, read: func() ledger {
		objects := endpoint + "/storage/v1/b/lake/o"
		var listing struct{ Items []struct{ Name string } }
		must(t, json.Unmarshal(download(t, objects+"?prefix=views/batch-"), &listing))
		got := ledger{}
		for _, item := range listing.Items {
			got.addFile(t, item.Name, download(t, objects+"/"+url.PathEscape(item.Name)+"?alt=media"))
		}
		return got
	}}
}

// azureStore is the same on Azurite.
func azureStore(t *testing.T) store {
	endpoint := "http://" + testserver.Azurite(t).Addr + "/" + testserver.AzureAccount
	sinks := fmt.Sprintf(`
[sinks.azure]
%s
azure = { endpoint = %q, account = %q, accountKey = %q, container = "lake", prefix = "views", format = "parquet" }
`, shortRuns, endpoint, testserver.AzureAccount, testserver.AzureKey)
	return store{name: "azure", sinks: sinks, read: func() ledger {
		signature := azureSignature(t)
		var listing struct {
			Names []string `xml:"Blobs>Blob>Name"`
		}
		must(t, xml.Unmarshal(download(t, endpoint+"/lake?restype=container&comp=list&prefix=views/batch-&"+signature), &listing))
		got := ledger{}
		for _, name := range listing.Names {
			got.addFile(t, name, download(t, endpoint+"/lake/"+name+"?"+signature))
		}
		return got
	}}
}

// azureSignature returns a query that may read and list the container.
func azureSignature(t *testing.T) string {
	const permissions, expiry, version = "rl", "2999-01-01T00:00:00Z", "2015-04-05"
	key, err := base64.StdEncoding.DecodeString(testserver.AzureKey)
	must(t, err)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s\n\n%s\n/blob/%s/lake\n\n\n\n%s\n\n\n\n\n", permissions, expiry, testserver.AzureAccount, version)
	sum := base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return url.Values{"sv": {version}, "sr": {"c"}, "sp": {permissions}, "se": {expiry}, "sig": {sum}}.Encode()
}

func download(t *testing.T, address string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	must(t, err)
	answer, err := http.DefaultClient.Do(request)
	must(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	must(t, err)
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s\n%s", address, answer.Status, body)
	}
	return body
}
