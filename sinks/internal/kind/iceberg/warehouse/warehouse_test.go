package warehouse_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/kind/azure"
	"forebay/sinks/internal/kind/gcs"
	"forebay/sinks/internal/kind/hdfs"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
	"forebay/sinks/internal/kind/iceberg/warehouse"
	"forebay/sinks/store"
)

const dataFile = "/data/at=12%3A30/city=a+b/file"

func is(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

// exercise leaves only dataFile in a table's folder.
func exercise(t *testing.T, files *warehouse.Files, table string, size int) {
	t.Helper()
	defer files.Close()
	content, list := bytes.Repeat([]byte("1234567"), size/7+1), table+"/metadata/list"
	holds := func(location string, want []byte, wantErr error) {
		t.Helper()
		got, err := files.Get(t.Context(), location)
		is(t, err, wantErr)
		if !bytes.Equal(got, want) {
			t.Errorf("%s has %d bytes that differ from the %d written", location, len(got), len(want))
		}
	}
	write := func(ctx context.Context, location string) warehouse.File {
		f, err := files.Create(ctx, location)
		is(t, err, nil)
		_, err = f.Write(content)
		is(t, err, nil)
		return f
	}
	whole := write(t.Context(), table+dataFile)
	is(t, whole.Close(), nil)
	whole.Abort()
	holds(table+dataFile, content, nil)
	opened, length, err := files.Open(t.Context(), table+dataFile)
	is(t, err, nil)
	end := make([]byte, 3)
	_, err = opened.ReadAt(end, length-3)
	is(t, errors.Join(err, opened.Close()), nil)
	if string(end) != "567" {
		t.Errorf("the file ends with %q", end)
	}
	_, _, err = files.Open(t.Context(), list)
	is(t, err, fs.ErrNotExist)

	ctx, cancel := context.WithCancel(t.Context())
	half := write(ctx, table+"/data/half")
	cancel()
	half.Abort()
	is(t, half.Close(), fs.ErrClosed)
	holds(table+"/data/half", nil, fs.ErrNotExist)

	is(t, files.Put(t.Context(), list, []byte("first")), nil)
	if files.Put(t.Context(), list, []byte("second")) == nil {
		t.Error("a file was written twice")
	}
	holds(list, []byte("first"), nil)
	for range 2 {
		is(t, files.Delete(t.Context(), list), nil)
	}
	holds(list, nil, fs.ErrNotExist)
}

func TestTheFileSystem(t *testing.T) {
	for _, scheme := range []string{"", "file:", "file://"} {
		dir := t.TempDir()
		exercise(t, warehouse.New(&warehouse.Access{}, sinks.Env{}, nil), scheme+dir, 600<<10)
		_, err := os.Stat(dir + dataFile)
		is(t, err, nil)
	}
}

func TestAnUnknownStoreIsNamed(t *testing.T) {
	for _, table := range []string{"oss://bucket/t", "relative/t"} {
		err := warehouse.New(&warehouse.Access{}, sinks.Env{}, nil).Put(t.Context(), table+dataFile, nil)
		if !strings.Contains(fmt.Sprint(err), "unsupported table location "+table+"/data: expected") {
			t.Errorf("got %v", err)
		}
	}
}

func TestAStoreGetsThePathAsItIsAndItsOwnSecret(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.URL.Path, " ", r.FormValue("sig"))
	}))
	defer server.Close()
	env := sinks.Env{Reread: func(key string) (setting.Secret, bool) { return "sv=1&sig=new", key == "azure.sasToken" }}
	files := warehouse.New(&warehouse.Access{Azure: &azure.Access{Endpoint: server.URL + "/account", SASToken: "sv=1&sig=old"}}, env, nil)
	defer files.Close()
	got, err := files.Get(t.Context(), "abfss://lake@account.localhost/a%20b"+dataFile)
	if want := "/account/lake/a%20b" + dataFile + " new"; string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestMinIOWithWhatTheCatalogVends(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := testserver.IcebergOnMinIO(t, testserver.MinIO(t, testserver.Options{}))
	c, err := catalog.New(&catalog.Access{Catalog: "http://" + server.Addr}, sinks.Env{}, catalog.Name{Namespace: []string{"db"}, Table: "t"})
	is(t, err, nil)
	defer c.Close()
	table, err := c.CreateTable(t.Context(), catalog.NewTable{
		Schema: iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.Int64Type{}}),
	})
	is(t, err, nil)
	if vended, err := c.Vended(t.Context()); vended["s3.endpoint"] == "" || vended["s3.access-key-id"] == "" {
		t.Fatalf("the catalog vends no address or no key, so the driver would turn to Amazon: %v", err)
	}
	exercise(t, warehouse.New(&warehouse.Access{}, sinks.Env{}, c.Vended), table.Location, store.DefaultPartBytes)
	deliversATable(t, "http://"+server.Addr, &warehouse.Access{}, "")
}

func TestHadoop(t *testing.T) {
	h := testserver.Hadoop(t)
	a := &warehouse.Access{HDFS: &hdfs.Access{NameNodes: []string{h.URL}, User: "forebay"}}
	exercise(t, warehouse.New(a, sinks.Env{}, nil), "hdfs://"+h.RPC+"/data/t", store.DefaultPartBytes)
	deliversATable(t, catalogtest.New(t).URL, a, "hdfs://"+h.RPC+"/data/events")
}

func TestTheEmulatorOfGCS(t *testing.T) {
	a := &warehouse.Access{GCS: &gcs.Access{Endpoint: "http://" + testserver.FakeGCS(t).Addr, Anonymous: true}}
	exercise(t, warehouse.New(a, sinks.Env{}, nil), "gs://lake/t", store.DefaultPartBytes)
	deliversATable(t, catalogtest.New(t).URL, a, "gs://lake/events")
}

func TestTheEmulatorOfAzure(t *testing.T) {
	const container = "abfss://lake@" + testserver.AzureAccount + ".localhost"
	endpoint := "http://" + testserver.Azurite(t).Addr + "/" + testserver.AzureAccount
	a := &warehouse.Access{Azure: &azure.Access{Endpoint: endpoint, AccountKey: testserver.AzureKey}}
	exercise(t, warehouse.New(a, sinks.Env{}, nil), container+"/t", store.DefaultPartBytes)
	deliversATable(t, catalogtest.New(t).URL, a, container+"/events")
}
