package testserver

import (
	"context"
	"os"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Iceberg starts Iceberg's REST catalog at "http://"+Addr, without a login. The tables lie in
// Dir/warehouse, and outlive a kill. Options.Args are properties of the catalog, as "key=value".
func Iceberg(tb testing.TB, o Options) *Server {
	tb.Helper()
	java := Program(tb, "java", "/usr/bin")
	home := Installed("iceberg")
	if _, err := os.Stat(home); err != nil {
		tb.Fatalf("%s is set, but there is no Iceberg catalog: run .ci/install-iceberg", Require)
	}
	s := newServer(tb, o)
	s.env = []string{"AWS_EC2_METADATA_DISABLED=true"}
	s.command = append([]string{
		java, "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + s.Dir,
		"-cp", home + ":" + home + "/lib/*", "RestCatalog", s.port(),
		"catalog-impl=org.apache.iceberg.jdbc.JdbcCatalog", "jdbc.schema-version=V1", "jdbc.strict-mode=true",
		"uri=jdbc:sqlite:" + s.Dir + "/catalog.db", "clients=1", // SQLite has one writer
		"warehouse=file://" + s.Dir + "/warehouse",
	}, o.Args...)
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+"/v1/config") }
	s.Boot()
	return s
}

// IcebergOnMinIO starts the catalog with its tables in a new bucket "warehouse" of store. It vends
// the store's address and keys.
func IcebergOnMinIO(tb testing.TB, store *Server) *Server {
	tb.Helper()
	client, err := minio.New(store.Addr, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, "")})
	check(tb, err)
	check(tb, client.MakeBucket(tb.Context(), "warehouse", minio.MakeBucketOptions{}))
	return Iceberg(tb, Options{Args: []string{
		"warehouse=s3://warehouse", "io-impl=org.apache.iceberg.aws.s3.S3FileIO",
		"s3.endpoint=http://" + store.Addr, "s3.path-style-access=true", "client.region=us-east-1",
		"s3.access-key-id=" + AccessKey, "s3.secret-access-key=" + SecretKey,
	}})
}
