package s3

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/pelletier/go-toml/v2"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/internal/s3store"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

// TestMain keeps the tests away from the credentials and the metadata service of this machine.
func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name)
		}
	}
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	_ = os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	_ = os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// settingsAt returns settings for a new prefix in the bucket "lake".
func settingsAt(addr string) *Settings {
	s := defaults()
	s.Endpoint, s.Bucket, s.Prefix, s.Region = "http://"+addr, "lake", "p/"+rand.Text(), "us-east-1"
	s.AccessKey, s.SecretKey, s.PartBytes = testserver.AccessKey, testserver.SecretKey, 5<<20
	return s
}

func bucketOf(t testing.TB, s *Settings) *s3store.Bucket {
	t.Helper()
	b, err := s.access().Open(sinks.Env{}, s.Bucket, s.Prefix)
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

func clientOf(t testing.TB, s *Settings) *minio.Client {
	t.Helper()
	keys := credentials.NewStaticV4(testserver.AccessKey, testserver.SecretKey, "")
	client, err := minio.New(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{Creds: keys, Region: "us-east-1"})
	must(t, err)
	return client
}

func startServer(t testing.TB, o testserver.Options) *testserver.Server {
	t.Helper()
	server := testserver.MinIO(t, o, "MINIO_KMS_SECRET_KEY=test-key:"+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	must(t, clientOf(t, settingsAt(server.Addr)).MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}))
	return server
}

func newSink(t testing.TB, s *Settings) *store.Sink {
	t.Helper()
	sink, err := s.New(sinks.Env{})
	must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink.(*store.Sink)
}

func opened(t testing.TB, s *Settings, term uint64) *store.Sink {
	t.Helper()
	sink := newSink(t, s)
	must(t, sink.Open(t.Context(), sinktest.Identity(term, 1)))
	return sink
}

// large is a number of records that makes a file of three parts.
const large = 8000

// deliveredOnce delivers batch 1 until that succeeds. It expects each record once, and no uploads.
func deliveredOnce(t *testing.T, sink *store.Sink, term uint64, direct *s3store.Bucket, records int) {
	t.Helper()
	b := formattest.Large(term, 1, records)
	await.Success(t, "the delivery", func() error {
		err := sink.Deliver(t.Context(), b, sinktest.Accept)
		if sinks.IsPermanent(err) {
			t.Fatal(err)
		}
		return err
	})
	b.ID.Seq++
	must(t, sink.Advanced(t.Context(), b.ID, b.ID))
	seen := storetest.Read(t, direct)
	if len(seen) != 1 || len(seen[0].Records) != records || seen[0].Records[records-1].Offset != int64(records-1) {
		t.Fatalf("the store has %v, want one batch of %d records", storetest.Names(t, direct, ""), records)
	}
	if left := storetest.Leftovers(t, direct); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestMinIO(t *testing.T) {
	server := startServer(t, testserver.Options{})
	t.Run("conformance", func(t *testing.T) {
		sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
			h := storetest.Harness(Kind(), bucketOf(t, settingsAt(server.Addr)), format.Config{}, storetest.Split())
			all := h.Points
			if os.Getenv("FOREBAY_SOAK") == "" {
				h.Points = []sinktest.Point{all[4], all[5], all[7]}
			}
			return h
		})
	})
	for name, run := range map[string]func(*testing.T, *testserver.Server){
		"network": brokenNetwork, "late": lateLeader, "killed": killedServer,
		"settings": serverSettings, "example": exampleOfThePage, "ReadBack": filesReadBack,
		"conflicts": conflicts, "versioned": versionedBucket,
	} {
		t.Run(name, func(t *testing.T) { run(t, server) })
	}
}

func isManifestPut(sent []byte) bool {
	return bytes.HasPrefix(sent, []byte("PUT ")) && bytes.Contains(sent, []byte("_manifest-"))
}

func brokenNetwork(t *testing.T, server *testserver.Server) {
	for _, fault := range []string{"refused", "cut in a part", "answer lost"} {
		proxy, s := testserver.NewProxy(t, server.Addr), settingsAt(server.Addr)
		direct := bucketOf(t, s)
		s.Endpoint = "http://" + proxy.Addr
		sink := opened(t, s, 1)
		ctx, giveUp := context.WithCancel(t.Context())
		var passed atomic.Int64
		proxy.Refuse(fault == "refused")
		proxy.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
			switch {
			case fault == "cut in a part" && passed.Add(int64(len(sent))) > 7<<20:
				return testserver.Cut
			case fault == "answer lost" && isManifestPut(sent):
				go func() { // the time-out comes after the write has taken effect
					defer giveUp()
					for ctx.Err() == nil {
						if _, err := direct.Get(ctx, fmt.Sprintf("_forebay/_manifest-0-%020d-0", 1)); err == nil {
							return
						}
					}
				}()
				return testserver.LoseAnswers
			}
			return testserver.Pass
		})
		if err := sink.Deliver(ctx, formattest.Large(1, 1, large), sinktest.Accept); err == nil || sinks.IsPermanent(err) {
			t.Fatalf("%s: got %v, want a temporary error", fault, err)
		}
		giveUp()
		proxy.Judge(nil)
		proxy.Refuse(false)
		deliveredOnce(t, sink, 1, direct, large)
	}
}

// lateLeader: the old leader's manifest reaches the server after the new leader has finished.
func lateLeader(t *testing.T, server *testserver.Server) {
	proxy, s := testserver.NewProxy(t, server.Addr), settingsAt(server.Addr)
	old := *s
	old.Endpoint, old.Format = "http://"+proxy.Addr, format.Parquet
	older, held, release, result := opened(t, &old, 1), make(chan struct{}, 10), make(chan struct{}), make(chan error, 1)
	proxy.Judge(func(ctx context.Context, sent []byte) testserver.Verdict {
		if isManifestPut(sent) {
			held <- struct{}{}
			select {
			case <-release:
			case <-ctx.Done():
			}
		}
		return testserver.Pass
	})
	go func() { result <- older.Deliver(t.Context(), formattest.Large(1, 1, 10), sinktest.Accept) }()
	<-held
	if uploads := storetest.Uploads(t, bucketOf(t, s)); len(uploads) != 1 {
		t.Errorf("the old leader has the uploads %v, want one for the new leader to abort", uploads)
	}
	newer := opened(t, s, 2)
	deliveredOnce(t, newer, 2, bucketOf(t, s), 10)
	close(release)
	if err := <-result; !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("the old leader got %v", err)
	}
	deliveredOnce(t, newer, 2, bucketOf(t, s), 10)
}

func killedServer(t *testing.T, server *testserver.Server) {
	s := settingsAt(server.Addr)
	direct := bucketOf(t, s)
	var killed atomic.Bool
	sink := storetest.NewSink(t, storetest.Hooked{Store: direct, Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == storetest.Complete && !killed.Swap(true) {
			server.Kill9()
		}
		return do(ctx)
	}}, format.Config{})
	must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	if err := sink.Deliver(t.Context(), formattest.Large(1, 1, large), sinktest.Accept); err == nil || sinks.IsPermanent(err) {
		t.Errorf("got %v, want a temporary error", err)
	}
	server.Boot()
	deliveredOnce(t, sink, 1, direct, large)
}

func serverSettings(t *testing.T, server *testserver.Server) {
	for encryption, want := range map[string]string{"s3": "AES256", "kms": "aws:kms"} {
		s := settingsAt(server.Addr)
		s.Encryption, s.KMSKey, s.AddressingStyle, s.Region = encryption, "test-key", "path", ""
		if encryption == "s3" { // also assume a role, which MinIO gives to any user
			s.RoleARN, s.STSEndpoint = "arn:aws:iam::1:role/writer", s.Endpoint
		}
		direct := bucketOf(t, s)
		deliveredOnce(t, opened(t, s, 1), 1, direct, large)
		for _, name := range storetest.Names(t, direct, "") {
			info, err := clientOf(t, s).StatObject(t.Context(), s.Bucket, s.Prefix+"/"+name, minio.StatObjectOptions{})
			if got := info.Metadata.Get("X-Amz-Server-Side-Encryption"); err != nil || got != want {
				t.Errorf("%s is encrypted with %q, want %q: %v", name, got, want, err)
			}
		}
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr})
	secure, s := httptest.NewTLSServer(forward), settingsAt(server.Addr)
	defer secure.Close()
	s.Endpoint, s.TLS = secure.URL, &setting.ClientTLS{CA: t.TempDir() + "/ca.pem"}
	must(t, os.WriteFile(s.TLS.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600))
	deliveredOnce(t, opened(t, s, 1), 1, bucketOf(t, s), 10)
	careless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("If-None-Match") != "" {
			return // as if it had replaced the object
		}
		forward.ServeHTTP(w, r)
	}))
	defer careless.Close()
	for says, change := range map[string]func(*Settings){
		"ignores If-None-Match":     func(s *Settings) { s.Endpoint = careless.URL },
		"the bucket does not exist": func(s *Settings) { s.Bucket = "other" },
		"rejected the credentials":  func(s *Settings) { s.SecretKey = "a-wrong-secret" },
	} {
		s := settingsAt(server.Addr)
		change(s)
		err := newSink(t, s).Open(t.Context(), sinktest.Identity(1, 1))
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), string(s.SecretKey)) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func exampleOfThePage(t *testing.T, server *testserver.Server) {
	page, err := os.ReadFile("../../docs/sinks/s3.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "\n[sinks.lake.s3]\n")
	text, _, _ = strings.Cut(text, "```")
	s := defaults()
	must(t, toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(s))
	s.Region = ""
	t.Setenv("AWS_ENDPOINT_URL", "http://"+server.Addr)
	if !strings.Contains(s.destination(), server.Addr) {
		t.Fatalf("the example writes to %s", s.destination())
	}
	s.Validate(sinks.Setup{}, func(key, text string, args ...any) { t.Errorf(key+": "+text, args...) })
	t.Setenv("AWS_ACCESS_KEY_ID", testserver.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", testserver.SecretKey)
	direct := bucketOf(t, s)
	deliveredOnce(t, opened(t, s, 1), 1, direct, 100)
	dir := t.TempDir()
	for name, content := range storetest.Objects(t, direct) {
		must(t, os.MkdirAll(dir+"/"+name[:strings.LastIndex(name, "/")], 0o777))
		must(t, os.WriteFile(dir+"/"+name, content, 0o666))
	}
	got := formattest.Python(t, formattest.DuckDB+`import pyarrow.dataset as ds
print(db.sql(f"select topic, dt::text, count(*) from '{sys.argv[1]}/**/*.parquet' group by all").fetchall())
print(ds.dataset(sys.argv[1], partitioning="hive").count_rows())`, dir)
	if want := "[('user-behavior-topic', '2023-11-14', 100)]\n100"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAFullDisk(t *testing.T) {
	testserver.Needed(t, "MinIO")
	if os.Geteuid() != 0 {
		t.Skip("a small disk needs root")
	}
	server := startServer(t, testserver.Options{DiskBytes: 128 << 20})
	s := settingsAt(server.Addr)
	sink := opened(t, s, 1)
	must(t, os.WriteFile(server.Dir+"/filler", make([]byte, 122<<20), 0o666))
	if err := sink.Deliver(t.Context(), formattest.Large(1, 1, large), sinktest.Accept); err == nil || sinks.IsPermanent(err) {
		t.Fatalf("got %v, want a temporary error", err)
	}
	must(t, os.Remove(server.Dir+"/filler"))
	deliveredOnce(t, sink, 1, bucketOf(t, s), large)
}

func TestBadSettings(t *testing.T) {
	for key, change := range map[string]func(*Settings){
		"bucket":      func(s *Settings) { s.Bucket = "s3://lake/clicks" },
		"prefix":      func(s *Settings) { s.Prefix = "a/../b" },
		"statePrefix": func(s *Settings) { s.StatePrefix = s.Prefix + "/" },
		"credentials": func(s *Settings) { s.Credentials = "aws" },
		"endpoint":    func(s *Settings) { s.Endpoint = "http://user:password@127.0.0.1" },
		"accessKey":   func(s *Settings) { s.SecretKey = "" },
		"kmsKey":      func(s *Settings) { s.KMSKey = "k" },
		"tls":         func(s *Settings) { s.TLS = &setting.ClientTLS{} },
		"partBytes":   func(s *Settings) { s.PartBytes = 1 << 20 },
		"compression": func(s *Settings) { s.Compression = format.Snappy },
	} {
		s, got := settingsAt("127.0.0.1:1"), ""
		change(s)
		s.Validate(sinks.Setup{}, func(key, _ string, _ ...any) { got += key })
		if got != key {
			t.Errorf("got problems of %q, want one of %q", got, key)
		}
	}
}

// TestSpeed compares the sink with the client's own upload of the same bytes, from memory.
// The client does not encode. So raw shows the cost of delivery, and jsonl adds that of encoding.
func TestSpeed(t *testing.T) {
	n := formattest.Scaled(t, 256<<10)
	server := startServer(t, testserver.Options{})
	for _, form := range []lines.Format{lines.Raw, lines.JSONL} {
		s := settingsAt(server.Addr)
		s.Format = form
		t.Run(string(form), func(t *testing.T) { measure(t, s, n) })
	}
}

func measure(t *testing.T, s *Settings, n int) {
	const rounds = 3
	s.PartBytes = store.DefaultPartBytes
	sink, direct := opened(t, s, 1), bucketOf(t, s)
	b := formattest.Large(1, 1, n) // made once, because this is not the sink's work
	deliver := func(seq uint64) {
		b.ID.Seq = seq
		must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
		b.ID.Seq++
		must(t, sink.Advanced(t.Context(), b.ID, b.ID))
	}
	deliver(1)
	content, err := direct.Get(t.Context(), storetest.Names(t, direct, "batch-")[0])
	must(t, err)
	info, err := clientOf(t, s).StatObject(t.Context(), s.Bucket, s.Prefix+"/"+storetest.Names(t, direct, "batch-")[0], minio.StatObjectOptions{})
	must(t, err)
	// Get reads only the start of a large object.
	content = bytes.Repeat(content, int(info.Size)/len(content)+1)[:info.Size]
	var ours, bare formattest.Cost
	for round := range uint64(rounds) {
		ours.Add(func() { deliver(round + 2) })
		bare.Add(func() {
			_, err := clientOf(t, s).PutObject(t.Context(), s.Bucket, "bare", bytes.NewReader(content), info.Size, minio.PutObjectOptions{})
			must(t, err)
		})
	}
	t.Logf("s3: %.0f records/s, %.2f processor s; the client alone: %.0f records/s, %.2f processor s; ratio %.2f",
		float64(rounds*n)/ours.Wall.Seconds(), ours.Processor.Seconds(),
		float64(rounds*n)/bare.Wall.Seconds(), bare.Processor.Seconds(), bare.Wall.Seconds()/ours.Wall.Seconds())
	peak := formattest.PeakHeap(formattest.Large(1, rounds+2, 4*n), func(b record.Batch) { must(t, sink.Deliver(t.Context(), b, sinktest.Accept)) })
	t.Logf("s3: peak heap %d MiB with a batch of %d MiB", peak>>20, 4*n>>10)
}
