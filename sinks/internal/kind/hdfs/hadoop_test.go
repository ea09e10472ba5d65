package hdfs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"forebay/internal/base/setting"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/internal/storekind/storekindtest"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// says expects an error that is retried, and has a text.
func says(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || sinks.IsPermanent(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("want a temporary error with %q", text)
	}
	t.Log("got:", err)
}

// settingsAt returns settings for a new directory.
func settingsAt(nameNodes ...string) *Settings {
	s := defaults()
	s.NameNodes, s.Dir, s.User, s.PartBytes = nameNodes, "/data/"+rand.Text(), "forebay", 5<<20
	return s
}

func folderOf(t testing.TB, s *Settings) *folder {
	t.Helper()
	fs, err := newFileSystem(&s.Access, sinks.Env{})
	must(t, err)
	t.Cleanup(fs.client.close)
	return newFolder(fs, s.Dir, cmp.Or(s.StateDir, s.Dir))
}

func newSink(t testing.TB, s *Settings) *store.Sink {
	t.Helper()
	sink, err := s.New(sinks.Env{})
	must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink.(*store.Sink)
}

func opened(t testing.TB, s *Settings) *store.Sink {
	t.Helper()
	sink := newSink(t, s)
	must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	return sink
}

func tryOpen(t *testing.T, s *Settings) error {
	return newSink(t, s).Open(t.Context(), sinktest.Identity(1, 1))
}

// large is a number of records that makes a file of two parts.
const large = 4500

func deliver(t *testing.T, sink *store.Sink, records int) error {
	return sink.Deliver(t.Context(), formattest.Large(1, 1, records), sinktest.Accept)
}

// deliveredOnce delivers batch 1. It expects each record once, and no uploads.
func deliveredOnce(t *testing.T, sink *store.Sink, s *Settings, records int) {
	t.Helper()
	must(t, deliver(t, sink, records))
	next, direct := sinktest.Identity(1, 2).Next, folderOf(t, s)
	must(t, sink.Advanced(t.Context(), next, next))
	seen := storetest.Read(t, direct)
	if len(seen) != 1 || len(seen[0].Records) != records || seen[0].Records[records-1].Offset != int64(records-1) {
		t.Fatalf("HDFS has %v, want one batch of %d records", storetest.Names(t, direct, ""), records)
	}
	if left := storetest.Leftovers(t, direct); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestHadoop(t *testing.T) {
	h := testserver.Hadoop(t)
	for _, c := range []struct {
		name string
		run  func(*testing.T, *testserver.HDFS)
	}{
		{"synced", everyFileIsSynced}, // first, because it counts from 0
		{"names", oddNames},
		{"race", oneWriterWins},
		{"lease", aDeadWritersFile},
		{"settings", serverSettings},
		{"streaming", aDirectoryOfStructuredStreaming},
		{"forbidden", aForbiddenDirBesideAStateDir},
		{"refusals", quotasAndSafeMode},
		{"ReadBack", filesReadBack},
		{"HttpFS", throughHTTPFS},
		{"Spark", sparkReadsThePage},
		{"conformance", conformance},
		{"killed", killedServers},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, h) })
	}
}

func conformance(t *testing.T, server *testserver.HDFS) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		h := storetest.Harness(Kind(), folderOf(t, settingsAt(server.URL)), format.Config{}, storetest.Split())
		all := h.Points
		if os.Getenv("FOREBAY_SOAK") == "" {
			h.Points = []sinktest.Point{all[4], all[5], all[7]}
		}
		return h
	})
}

// everyFileIsSynced also sends parts in reverse order.
func everyFileIsSynced(t *testing.T, h *testserver.HDFS) {
	f, ctx := folderOf(t, settingsAt(h.URL)), t.Context()
	must(t, f.PutIfAbsent(ctx, "small", []byte("x")))
	id, err := f.Begin(ctx, "parts")
	must(t, err)
	u := store.Upload{Name: "parts", ID: id, Tags: make([]string, 5)}
	var parts errgroup.Group
	for i := range slices.Backward(u.Tags) {
		put := f.PutPart
		if i == len(u.Tags)-1 {
			put = f.PutLastPart
		}
		parts.Go(func() (err error) {
			u.Tags[i], err = put(ctx, u.Name, id, i+1, fmt.Append(nil, i))
			return err
		})
	}
	must(t, parts.Wait())
	await.That(t, "the DataNode to count two syncs", func() bool { return h.Syncs() == 2 })
	must(t, f.Complete(ctx, u))
	if got, err := f.Get(ctx, u.Name); string(got) != "01234" {
		t.Errorf("got %q, %v", got, err)
	}
}

func oddNames(t *testing.T, h *testserver.HDFS) { checkNames(t, h, h.URL, " +&é") }

func checkNames(t *testing.T, h *testserver.HDFS, address, signs string) {
	dir := "/data/" + rand.Text() + signs
	f, err := settingsAt(address).OpenLocation(t.Context(), sinks.Env{}, &url.URL{Scheme: "hdfs", Host: "ns", Path: dir}, nil)
	must(t, err)
	defer f.Close()
	for _, name := range []string{"t=12%3A30/x", "p=a%2Fb%25/x", "c=Zürich東京😀/x", "a" + signs + "#e?/x"} {
		must(t, f.PutIfAbsent(t.Context(), name, []byte(name)))
		if got, err := f.Get(t.Context(), name); string(got) != name {
			t.Errorf("%s holds %q: %v", name, got, err)
		}
		if got := append(h.Files(dir), storetest.Names(t, f, "")...); !slices.Equal(got, []string{dir + "/" + name, name}) {
			t.Errorf("%s is listed as %q", name, got)
		}
		must(t, f.Delete(t.Context(), name))
	}
}

func oneWriterWins(t *testing.T, h *testserver.HDFS) {
	f := folderOf(t, settingsAt(h.URL))
	var writers errgroup.Group
	winners := make(chan byte, 8)
	for i := range byte(cap(winners)) {
		writers.Go(func() error {
			err := f.PutIfAbsent(t.Context(), "new/name", []byte{i})
			if errors.Is(err, store.ErrExists) {
				return nil
			}
			winners <- i
			return err
		})
	}
	must(t, writers.Wait())
	if got, err := f.Get(t.Context(), "new/name"); len(winners) != 1 || !bytes.Equal(got, []byte{<-winners}) || len(h.Files(f.dir)) != 1 {
		t.Errorf("want one winner and its file; got %v in %v: %v", got, h.Files(f.dir), err)
	}
}

// halfWritten leaves a file open until the test ends.
func halfWritten(t *testing.T, f *folder, name string) store.Upload {
	id, err := f.Begin(t.Context(), name)
	must(t, err)
	tag, err := f.PutPart(t.Context(), name, id, 1, make([]byte, 100_000))
	must(t, err)
	await.Success(t, "the temporary file", func() error {
		_, err := f.fs.size(t.Context(), f.file(id))
		return err
	})
	return store.Upload{Name: name, ID: id, Tags: []string{tag, tag}}
}

// aDeadWritersFile is never published, and its lease holds nobody up.
func aDeadWritersFile(t *testing.T, h *testserver.HDFS) {
	s := settingsAt(h.URL)
	f := folderOf(t, s)
	batch, old, young := halfWritten(t, f, fmt.Sprintf("batch-0-%020d.jsonl", 1)), halfWritten(t, f, "old"), halfWritten(t, f, "young")
	if err := f.Complete(t.Context(), batch); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("completing half a file: %v", err)
	}
	for _, u := range []store.Upload{batch, old} {
		h.Call(http.MethodPut, f.file(u.ID), "op=SETTIMES&modificationtime=1000")
	}
	sink := opened(t, s)
	if left := storetest.Uploads(t, f); len(left) != 2 {
		t.Errorf("got %v, want the batch's file and the young one", left)
	}
	must(t, f.Abort(t.Context(), young))
	deliveredOnce(t, sink, s, 10)
}

func serverSettings(t *testing.T, h *testserver.HDFS) {
	s := settingsAt(standby(t, new(atomic.Int64)), h.URL+"/webhdfs/v1/")
	s.StateDir, s.Umask, s.Replication, s.Path = s.Dir+"-state", "007", 2, "a/dt={day}"
	deliveredOnce(t, opened(t, s), s, 10)
	files := h.Files(s.Dir)
	if len(files) != 1 {
		t.Fatalf("with stateDir, dir holds %v", files)
	}
	for path, want := range map[string]string{files[0]: `"660","replication":2`, s.Dir: `"770"`, s.Dir + "/a": `"770"`} {
		if got := string(h.Call(http.MethodGet, path, "op=GETFILESTATUS")); !strings.Contains(got, want) {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
	says(t, tryOpen(t, settingsAt("http://"+h.RPC)), "RPC port")
	says(t, tryOpen(t, settingsAt(h.URL+"/data")), "not a WebHDFS endpoint")
	s = settingsAt(h.URL)
	s.Dir = "/of-another"
	says(t, tryOpen(t, s), "-chown")
}

func quotasAndSafeMode(t *testing.T, h *testserver.HDFS) {
	s := settingsAt(h.URL)
	sink := opened(t, s)
	for text, quota := range map[string]string{"NameSpace quota": "namespacequota", "DiskSpace quota": "storagespacequota"} {
		h.Call(http.MethodPut, s.Dir, "op=SETQUOTA&"+quota+"=1")
		says(t, deliver(t, sink, 10), text)
		says(t, deliver(t, sink, 4*large), text)
		h.Call(http.MethodPut, s.Dir, "op=SETQUOTA&"+quota+"=-1")
	}
	h.Admin("-safemode", "enter")
	says(t, deliver(t, sink, large), "leaves safe mode")
	h.Admin("-safemode", "leave")
	deliveredOnce(t, sink, s, large)
}

// filesReadBack has a Parquet file that is large enough to be read in ranges.
func filesReadBack(t *testing.T, h *testserver.HDFS) {
	for form, size := range map[lines.Format]int{lines.JSONL: 100, format.Parquet: 200_000} {
		s, recs := settingsAt(h.URL), sinktest.Records(0, 100)
		s.Format, s.Path = form, "dt={day}"
		for i := range recs {
			recs[i].Timestamp, recs[i].Value = 0, make([]byte, size)
			_, _ = rand.Read(recs[i].Value)
		}
		must(t, opened(t, s).Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept))
		recs[7].Value[0]++
		if got := readbacktest.Unmatched(t, newSink(t, s), recs); !slices.Equal(got, []int64{7}) {
			t.Errorf("%s: offsets %v differ, want 7", form, got)
		}
	}
	storekindtest.FindsDeliveries(t, folderOf(t, settingsAt(h.URL)))
}

func throughHTTPFS(t *testing.T, h *testserver.HDFS) {
	gateway := h.HTTPFS()
	defer gateway.Kill9()
	s := settingsAt("http://" + gateway.Addr)
	deliveredOnce(t, opened(t, s), s, large)
	checkNames(t, h, s.NameNodes[0], " +é")
	storekindtest.FindsDeliveries(t, folderOf(t, settingsAt(s.NameNodes...)))

	// This release of HttpFS would move the file into the folder that already exists.
	s = settingsAt(s.NameNodes...)
	must(t, folderOf(t, &Settings{Access: settingsAt(h.URL).Access, Dir: s.Dir, PartBytes: s.PartBytes}).PutIfAbsent(t.Context(), "c=A&amp;B/x", nil))
	says(t, folderOf(t, s).PutIfAbsent(t.Context(), "c=A&B/y", nil), "list the NameNodes")
	if got := h.Files(s.Dir + "/c=A&amp;B"); len(got) != 1 {
		t.Errorf("a file has reached the wrong folder: %q", got)
	}
}

// killedServers: both die between the manifest and the rename.
func killedServers(t *testing.T, h *testserver.HDFS) {
	s := settingsAt(h.URL)
	var killed atomic.Bool
	sink := storetest.NewSink(t, storetest.Hooked{Store: folderOf(t, s), Hook: func(ctx context.Context, call string, do func(context.Context) error) error {
		if call == storetest.Complete && !killed.Swap(true) {
			h.DataNode.Kill9()
			says(t, tryOpen(t, settingsAt(h.URL)), "cannot connect to DataNode")
			h.Kill9()
		}
		return do(ctx)
	}}, format.Config{})
	must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	says(t, deliver(t, sink, large), "check that the NameNode is running")
	h.Boot()
	await.Success(t, "the delivery", func() error { return deliver(t, sink, large) })
	deliveredOnce(t, sink, s, large)
}

func TestKerberos(t *testing.T) {
	kdc := testserver.Kerberos(t)
	h := testserver.SecureHadoop(t, kdc)
	kdc.AddUser(testserver.HadoopAdmin, "right")
	s := settingsAt(h.URL)
	says(t, tryOpen(t, s), "the server requires Kerberos")
	s.User, s.Password, s.Kerberos = testserver.HadoopAdmin, "wrong", &setting.Kerberos{Config: kdc.Config}
	says(t, tryOpen(t, s), "requesting a Kerberos ticket as hdfs@")
	s.Password = "right"
	must(t, tryOpen(t, s))
	s.Password, s.Kerberos.Keytab = "", kdc.Keytab(s.User)
	deliveredOnce(t, opened(t, s), s, large)

	// A session that ends is replaced, with the keytab of that time. One that lasts needs no KDC.
	f := folderOf(t, s)
	must(t, f.PutIfAbsent(t.Context(), "first", nil))
	must(t, os.Rename(kdc.Keytab(s.User), s.Kerberos.Keytab))
	f.fs.client.login.sessions[h.NameNode.Addr].Value = "ended"
	f.fs.client.delegation.set("ended")
	must(t, f.PutIfAbsent(t.Context(), "second", nil))
	kdc.Kill9()
	token := f.fs.client.delegation.get()
	must(t, f.PutIfAbsent(t.Context(), "third", nil))
	if token == "" || token != f.fs.client.delegation.get() {
		t.Error("the delegation token is not used again")
	}
}
