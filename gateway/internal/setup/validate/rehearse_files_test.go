package validate_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/parquet-go/parquet-go"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"forebay/internal/test/testserver"
)

const (
	rawFiles   = `file = { dir = "$DIR/out", format = "raw", path = "partition={partition}" }` + "\n"
	objectName = "partition=0/orders+0+%010d"
)

func jsonLines(lines ...string) []byte { return []byte(strings.Join(lines, "\n") + "\n") }

func gzipped(t *testing.T, content []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(content)
	must(t, err)
	must(t, w.Close())
	return out.Bytes()
}

func (p *predecessor) writeObject(start int, extension string, content []byte) {
	p.t.Helper()
	p.write(fmt.Sprintf("out/"+objectName, start)+extension, content)
}

func TestRehearsalOfLines(t *testing.T) {
	t.Parallel()
	p := newPredecessor(t)
	p.consumed(`{"price":19.90,"tags":{"a":1,"b":null},"n":3}`, `{"price":20,"n":3}`, `{"price":20,"n":3}`)
	p.finds(rawFiles, "the destination has no data yet")
	p.write("out/other", nil)
	p.finds(rawFiles, "warning nothing was compared; left out 3 records (found no object named partition=0/orders+0+OFFSET that contains them)")

	p.writeObject(0, ".json", jsonLines(`{"n":3,"tags":{"a":1},"price":19.9}`))
	p.writeObject(1, ".json.gz", gzipped(t, jsonLines(`{"price":20,"n":3}`, `{"price":20,"n":3}`)))
	p.writeObject(3, ".json", jsonLines(`{"after":"the offsets"}`))
	p.finds(rawFiles, same(3))
	p.writeObject(1, ".json.gz", gzipped(t, jsonLines(`{"price":20,"n":3}`, `{"price":20.0,"n":3,"more":true}`)))
	p.finds(rawFiles, differs(1), `field "price" differs for 1 record. For orders/0 offset 2, the destination has 20.0, but the sink would write 20`,
		"the destination has true, but the sink would write nothing")
}

func TestRehearsalOfObjectsWithGaps(t *testing.T) {
	t.Parallel()
	p := newPredecessor(t)
	p.consumed(`{"id":1,"n":1}`, "", `{"id":2,"n":1}`, `{"id":3,"n":1}`)
	p.writeObject(0, ".json", jsonLines(`{"id":1,"n":1}`, `{"id":2,"n":1}`, `{"id":3,"n":"1"}`))
	p.finds(rawFiles+`mapping.when = "value != nil"`, "compared 3 records", `offset 3, the destination has "1", but the sink would write 1`)
}

func TestRehearsalOfFileStream(t *testing.T) {
	t.Parallel()
	p := newPredecessor(t)
	p.consumed("first line", "second line")
	const sink = `file = { dir = "$DIR/out.txt.d", format = "raw" }`
	p.write("out.txt", []byte("older\nfirst line\nsecond line\n"))
	p.finds(sink, same(2))
	p.write("out.txt", []byte("Struct{first}\nStruct{second}\n"))
	p.finds(sink, "warning nothing was compared; left out 2 records (they could not be paired")
}

func TestRehearsalOfParquet(t *testing.T) {
	t.Parallel()
	type (
		// list has the layout in which Avro's library writes lists.
		list struct {
			Array []string `parquet:"array"`
		}
		row struct {
			ID    int64             `parquet:"id"`
			Count int32             `parquet:"count"`
			At    int64             `parquet:"at"`
			Tags  list              `parquet:"tags"`
			Sizes map[string]string `parquet:"sizes"`
			Note  *string           `parquet:"note,optional"`
		}
	)
	p := newPredecessor(t)
	p.consumed(`{"id":1,"count":2,"at":1772359200000,"tags":["a","b"],"sizes":{"x":"L","y":"M"}}`, `{"id":2,"count":2,"at":0,"tags":[],"sizes":{}}`)
	var file bytes.Buffer
	must(t, parquet.Write(&file, []row{{ID: 1, Count: 2, At: 1772359200000, Tags: list{[]string{"a", "b"}}, Sizes: map[string]string{"y": "M", "x": "L"}}, {ID: 2, Count: 2}}))
	p.writeObject(0, ".snappy.parquet", file.Bytes())
	const sink = `mapping.columns = [
  { name = "id", value = "json(value).id" }, { name = "count", value = "json(value).count" }, { name = "at", value = "json(value).at" },
  { name = "tags", value = "json(value).tags" }, { name = "sizes", value = "json(value).sizes" },
]
[sinks.s.file]
dir = "$DIR/out"
format = "parquet"
path = "partition={partition}"
types = { id = "INT64", tags = "ARRAY<STRING>", sizes = "MAP<STRING, STRING>", `
	p.finds(sink+`count = "INT32", at = "INT64" }`, same(2))
	p.finds(sink+`count = "INT64", at = "TIMESTAMP" }`, differs(2), "has 2 (int32), but the sink would write 2 (int64)",
		`has 0 (int64), but the sink would write "1970-01-01T00:00:00Z" (timestamp)`)
	p.writeObject(0, ".snappy.parquet", file.Bytes()[:50])
	p.finds(sink+`count = "INT32", at = "INT64" }`, "orders+0+0000000000.snappy.parquet cannot be read")
}

func TestRehearsalOfAvro(t *testing.T) {
	t.Parallel()
	type row struct {
		ID int64 `avro:"id"`
		At int64 `avro:"at"`
	}
	var file bytes.Buffer
	w, err := ocf.NewWriter(&file, avro.MustParse(`{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"at","type":"long"}]}`))
	must(t, err)
	must(t, w.Encode(row{ID: 1, At: 1772359200000}))
	must(t, w.Close())
	p := newPredecessor(t)
	p.consumed(`{"id":1,"at":1772359200000}`)
	p.writeObject(0, ".avro", file.Bytes())
	const sink = `mapping.columns = [{ name = "id", value = "json(value).id" }, { name = "at", value = "json(value).at" }]
file = { dir = "$DIR/out", format = "avro", path = "partition={partition}", types = { id = "INT64", at = "%s" } }`
	p.finds(fmt.Sprintf(sink, "INT64"), same(1))
	p.finds(fmt.Sprintf(sink, "TIMESTAMP"), differs(1), "has 1772359200000, but the sink would write 2026-03-01T10:00:00Z")
}

func TestRehearsalInMinIO(t *testing.T) {
	t.Parallel()
	server := testserver.MinIO(t, testserver.Options{})
	client, err := minio.New(server.Addr, &minio.Options{Creds: credentials.NewStaticV4(testserver.AccessKey, testserver.SecretKey, "")})
	must(t, err)
	must(t, client.MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}))
	p := newPredecessor(t)
	p.consumed(numbered(`{"id":%[1]d}`, 0, 1049)...)
	sink := fmt.Sprintf(`s3 = { endpoint = "http://%s", bucket = "lake", prefix = "topics/orders", format = "raw", path = "partition={partition}", accessKey = %q, secretKey = %q }`,
		server.Addr, testserver.AccessKey, testserver.SecretKey)
	p.finds(sink, "the destination has no data yet")
	put := func(start int, lines []string) {
		content := jsonLines(lines...)
		_, err := client.PutObject(t.Context(), "lake", fmt.Sprintf("topics/orders/"+objectName+".json", start), bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
		must(t, err)
	}
	for start := 0; start < 1050; start += 70 {
		put(start, numbered(`{"id":%[1]d}`, start, start+69))
	}
	p.finds(sink, same(100))
	put(910, numbered(`{"id":%[1]d.0}`, 910, 979))
	p.finds(sink, differs(30), "offset 979, the destination has 979.0, but the sink would write 979")
}
