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
	java := defaultProgram(tb, "java")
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
	makeWarehouse(tb, store)
	return Iceberg(tb, Options{Args: []string{
		"warehouse=s3://warehouse", "io-impl=org.apache.iceberg.aws.s3.S3FileIO",
		"s3.endpoint=http://" + store.Addr, "s3.path-style-access=true", "client.region=us-east-1",
		"s3.access-key-id=" + AccessKey, "s3.secret-access-key=" + SecretKey,
	}})
}

func makeWarehouse(tb testing.TB, store *Server) {
	tb.Helper()
	client, err := minio.New(store.Addr, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, "")})
	check(tb, err)
	check(tb, client.MakeBucket(tb.Context(), "warehouse", minio.MakeBucketOptions{}))
}

// Nessie starts that catalog at "http://"+Addr+"/iceberg", with its tables in a new bucket "warehouse"
// of store. It keeps its commits in memory, and vends no keys.
func Nessie(tb testing.TB, store *Server) *Server {
	tb.Helper()
	makeWarehouse(tb, store)
	const s3 = "-Dnessie.catalog.service.s3.default-options."
	s := newServer(tb, Options{})
	s.env = []string{"AWS_EC2_METADATA_DISABLED=true", "NO_GCE_CHECK=true"}
	s.command = []string{
		defaultProgram(tb, "java"), "-Xmx512m", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + s.Dir,
		"-Dquarkus.http.host=127.0.0.1", "-Dquarkus.http.port=" + s.port(), "-Dquarkus.management.host=127.0.0.1", "-Dquarkus.management.port=0",
		"-Dquarkus.otel.sdk.disabled=true", "-Dquarkus.google.cloud.project-id=none",
		"-Dnessie.catalog.default-warehouse=w", "-Dnessie.catalog.warehouses.w.location=s3://warehouse/w",
		s3 + "endpoint=http://" + store.Addr, s3 + "region=us-east-1", s3 + "path-style-access=true",
		s3 + "access-key=urn:nessie-secret:quarkus:store", "-Dstore.name=" + AccessKey, "-Dstore.secret=" + SecretKey,
		"-jar", installedBy(tb, "nessie", "nessie.jar"),
	}
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+"/iceberg/v1/config") }
	s.Boot()
	return s
}
