package gcs

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format/formattest"
	"forebay/sinks/internal/cloud/cloudtest"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

var must = cloudtest.Must

func settingsAt(addr string) *Settings {
	return &Settings{
		Bucket: "lake", Prefix: "p/" + rand.Text(), Files: storekind.DefaultFiles(),
		Access: Access{Endpoint: "http://" + addr, Anonymous: true},
	}
}

func bucketOf(t testing.TB, s *Settings) *bucket {
	t.Helper()
	b, err := s.open(s.Bucket, s.Prefix, nil)
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

func driverAt(addr string) cloudtest.Driver {
	return cloudtest.Driver{Kind: Kind(), Addr: addr, At: func(t testing.TB, addr string, files storekind.Files) (sinks.Settings, store.Store) {
		s := settingsAt(addr)
		s.Files = files
		return s, bucketOf(t, s)
	}}
}

// strict adds what Google documents for a compose and the emulator ignores: the precondition, the
// sources' generations, and their deletion.
func strict(t *testing.T, addr string) string {
	var mu sync.Mutex
	direct, forward := bucketOf(t, settingsAt(addr)), cloudtest.Forward(addr)
	return cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		var compose struct {
			Destination         object
			SourceObjects       []object
			DeleteSourceObjects bool
		}
		if !strings.HasSuffix(r.URL.Path, "/compose") || json.Unmarshal([]byte(cloudtest.Body(r)), &compose) != nil {
			forward.ServeHTTP(w, r)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if _, err := direct.stat(t.Context(), compose.Destination.Name); err == nil && r.URL.Query().Get("ifGenerationMatch") == "0" {
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		}
		for _, want := range compose.SourceObjects {
			if got, err := direct.stat(t.Context(), want.Name); err != nil || (want.Generation != "" && got.Generation != want.Generation) {
				w.WriteHeader(http.StatusNotFound)
				return
			}
		}
		forward.ServeHTTP(w, r)
		if compose.DeleteSourceObjects {
			_ = direct.removeAll(t.Context(), compose.SourceObjects)
		}
	})
}

func TestFakeGCS(t *testing.T) {
	t.Run("as it is", driverAt(testserver.FakeGCS(t).Addr).Run)
	t.Run("strict", driverAt(strict(t, testserver.FakeGCS(t).Addr)).Run)
}

func TestALateComposeChangesNothing(t *testing.T) {
	b := bucketOf(t, settingsAt(strict(t, testserver.FakeGCS(t).Addr)))
	first, second := cloudtest.Upload(t, b, "file", "a"), cloudtest.Upload(t, b, "file", "b")
	if got := storetest.Uploads(t, b); len(got) != 2 || got[0].Name != "file" {
		t.Errorf("unfinished: %v", got)
	}
	must(t, b.Complete(t.Context(), first))
	if err := b.Complete(t.Context(), second); !errors.Is(err, store.ErrExists) {
		t.Errorf("a taken name gave %v", err)
	}
	must(t, b.Delete(t.Context(), "file"))
	cloudtest.StaysGone(t, b, second)
	_, err := b.PutPart(t.Context(), "file", first.ID, 1, []byte("a")) // a try that arrives late
	must(t, err)
	cloudtest.StaysGone(t, b, first)
	aborted := cloudtest.Upload(t, b, "file", "c")
	must(t, b.Abort(t.Context(), aborted))
	cloudtest.StaysGone(t, b, aborted)
}

func TestManyPartsAreComposedAfterAStopAtEachStep(t *testing.T) {
	addr := testserver.FakeGCS(t).Addr
	var parts []string
	for i := range 64 { // the fewest that take three steps
		parts = append(parts, fmt.Sprint(i, ","))
	}
	for _, addr := range []string{addr, strict(t, addr)} {
		for steps := range int64(4) {
			var composed atomic.Int64
			s := settingsAt(addr)
			b, forward := bucketOf(t, s), cloudtest.Forward(addr)
			u := cloudtest.Upload(t, b, "file", parts...)
			s.Endpoint = "http://" + cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
				if composed.Add(1) > steps {
					w.WriteHeader(http.StatusForbidden)
					return
				}
				forward.ServeHTTP(w, r)
			})
			cloudtest.Says(t, bucketOf(t, s).Complete(t.Context(), u), "access denied")
			if err := b.Complete(t.Context(), u); !errors.Is(err, store.ErrExists) {
				must(t, err)
			}
			got, left := storetest.Objects(t, b), storetest.Uploads(t, b)
			if string(got["file"]) != strings.Join(parts, "") || len(left) > 0 {
				t.Errorf("after %d steps: the store has %q and %v", steps, got, left)
			}
		}
		b := bucketOf(t, settingsAt(addr))
		u := cloudtest.Upload(t, b, "file", parts...)
		must(t, b.remove(t.Context(), object{Name: b.partKey(u.ID, 2)}))
		cloudtest.StaysGone(t, b, u)
	}
}

func TestASmallFileTakesTwoBilledRequests(t *testing.T) {
	var billed atomic.Int64
	forward := cloudtest.Forward(testserver.FakeGCS(t).Addr)
	b := bucketOf(t, settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			billed.Add(1)
		}
		forward.ServeHTTP(w, r)
	})))
	must(t, b.Complete(t.Context(), cloudtest.Upload(t, b, "file", "a")))
	if billed.Load() != 2 {
		t.Errorf("it took %d", billed.Load())
	}
}

func TestStatePrefixClassAndKey(t *testing.T) {
	forward := cloudtest.Forward(testserver.FakeGCS(t).Addr)
	s := settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		body := cloudtest.Body(r)
		if r.Method == http.MethodPost {
			ofBatch := !strings.Contains(body, `_forebay/_`)
			if r.URL.Query().Get("kmsKeyName") != "k" || strings.Contains(body, "COLDLINE") != ofBatch || strings.Contains(body, "data/_forebay/parts") {
				t.Errorf("%s: %.300s", r.URL, body)
			}
		}
		forward.ServeHTTP(w, r)
	}))
	s.Prefix, s.StatePrefix, s.StorageClass, s.KMSKey = "data", "state", "COLDLINE", "k"
	cloudtest.Deliver(t, cloudtest.Open(t, s), formattest.Large(1, 1, 1))
	if got := storetest.Names(t, bucketOf(t, s), ""); len(got) != 1 || !strings.HasPrefix(got[0], "batch-") {
		t.Errorf("the prefix has %q", got)
	}
}

func TestSpeed(t *testing.T) {
	n := formattest.Scaled(t, 128<<10)
	driverAt(testserver.FakeGCS(t).Addr).Speed(t, n)
}
