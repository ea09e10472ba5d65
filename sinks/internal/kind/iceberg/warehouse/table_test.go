package warehouse_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/kind/azure"
	"forebay/sinks/internal/kind/gcs"
	"forebay/sinks/internal/kind/hdfs"
	icebergsink "forebay/sinks/internal/kind/iceberg"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/warehouse"
	"forebay/sinks/internal/s3store"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
)

func settingsWith(a *warehouse.Access) *icebergsink.Settings {
	s := icebergsink.Kind().Defaults().(*icebergsink.Settings)
	s.Table, s.StorageKeys = "db.events", *a
	return s
}

func TestValidateReadsWhatTheStoresKeysName(t *testing.T) {
	missing := t.TempDir() + "/missing"
	for key, a := range map[string]*warehouse.Access{
		"s3.tls":              {S3: &s3store.Access{TLS: &setting.ClientTLS{CA: missing}}},
		"hdfs.kerberos":       {HDFS: &hdfs.Access{User: "a@B", Kerberos: &setting.Kerberos{Keytab: missing, Config: missing}}},
		"gcs.credentialsFile": {GCS: &gcs.Access{CredentialsFile: missing}},
		"azure.accountKey":    {Azure: &azure.Access{AccountKey: "half a key"}},
	} {
		_, err := settingsWith(a).Check(t.Context(), sinks.Env{})
		if bad, ok := errors.AsType[*sinks.SettingError](err); !ok || bad.Key != key {
			t.Errorf("got %v, want an error about %s", err, key)
		}
	}
}

// skewed returns records of three partitions that outgrow a part together, and of 20 small ones.
func skewed() []sinks.Record {
	recs := sinktest.Records(0, 1020)
	for i := range recs {
		recs[i].Topic = fmt.Sprint("small-", i)
		if i >= 20 {
			recs[i].Topic, recs[i].Value = fmt.Sprint("a b+c:ü/", i%3), make([]byte, 32<<10)
			_, _ = rand.Read(recs[i].Value)
		}
	}
	return recs
}

// deliversATable has two leaders in turn deliver the same batch, and expects each record once.
func deliversATable(t *testing.T, catalogURL string, a *warehouse.Access, location string) {
	s, recs := settingsWith(a), skewed()
	s.Catalog, s.Location, s.PartitionBy, s.RowGroupBytes = catalogURL, location, []string{"topic"}, 4<<20
	for term := uint64(1); term <= 2; term++ {
		sink, err := s.New(sinks.Env{})
		is(t, err, nil)
		is(t, sink.Open(t.Context(), sinktest.Identity(term, 1)), nil)
		is(t, sink.Deliver(t.Context(), sinktest.NewBatch(term, 1, recs), sinktest.Accept), nil)
		is(t, sink.Close(), nil)
	}
	type row struct {
		Offset int64  `parquet:"offset"`
		Value  []byte `parquet:"value,optional"`
	}
	seen, streamed := map[int64]bool{}, 0
	for _, file := range dataFiles(t, s) {
		if file.Size() > store.DefaultPartBytes {
			streamed++
		}
		rows, err := parquet.Read[row](file, file.Size())
		is(t, err, nil)
		for _, r := range rows {
			if seen[r.Offset] || !bytes.Equal(r.Value, recs[r.Offset].Value) {
				t.Fatalf("offset %d is repeated or changed", r.Offset)
			}
			seen[r.Offset] = true
		}
	}
	if len(seen) != len(recs) || streamed < 2 {
		t.Errorf("got %d of %d records, and %d files of several parts", len(seen), len(recs), streamed)
	}
}

// dataFiles downloads the files of the table's current snapshot.
func dataFiles(t *testing.T, s *icebergsink.Settings) (all []*bytes.Reader) {
	name, err := catalog.ParseName(s.Table)
	is(t, err, nil)
	c, err := catalog.New(&s.CatalogKeys, sinks.Env{}, name)
	is(t, err, nil)
	defer c.Close()
	table, err := c.LoadTable(t.Context())
	is(t, err, nil)
	files := warehouse.New(&s.StorageKeys, sinks.Env{}, c.Vended)
	defer files.Close()
	get := func(location string) *bytes.Reader {
		content, err := files.Get(t.Context(), location)
		is(t, err, nil)
		return bytes.NewReader(content)
	}
	manifests, err := iceberg.ReadManifestList(get(table.Main().ManifestList))
	is(t, err, nil)
	for _, m := range manifests {
		entries, err := iceberg.ReadManifest(m, get(m.FilePath()), true)
		is(t, err, nil)
		for _, entry := range entries {
			all = append(all, get(entry.DataFile().FilePath()))
		}
	}
	return all
}
