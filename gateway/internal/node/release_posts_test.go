package node

import (
	"archive/zip"
	"os"
	"slices"
	"testing"
	"time"

	"forebay/receiver/httpin"
)

// postsData holds a stopped node of 0.3 with its destinations, and the formats that came with that
// release: posted blocks, idempotency keys and a dead letter in a snapshot, and a directory with a
// path. makePostsData made it in the sources of 0.3. Never change this archive.
const (
	postsData = "testdata/posts-0.3.zip"
	// postsKept is the number of posts in it.
	postsKept = 10
)

func newPostsPlace(t *testing.T) *place {
	t.Helper()
	p := newPlace(t, nil)
	p.snapshotBytes, p.retention = 1000, 250*365*24*time.Hour
	p.sinks = p.pickyRows(`refused = "sink:dead"`) + p.fileSink("dead", "") +
		p.fileSink("split", "") + "path = 'topic={topic}'\n" + webReceiver(t)
	return p
}

// postNumber posts one record, with its value as the idempotency key.
func (r *running) postNumber(n int) {
	r.t.Helper()
	value := numbers(n, 1)[0]
	post := &httpin.Post{Receiver: "web", Topic: "orders", Values: [][]byte{[]byte(value)}}
	post.SetKey(value)
	if a := r.posts.Router().Send(r.t.Context(), post); a.Outcome != httpin.Stored || a.First != int64(n) {
		r.t.Fatalf("post %d: %+v", n, a)
	}
}

func TestPostsAndLettersOfTheLastRelease(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(postsData); err != nil && os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makePostsData(t)
	}
	archive, err := zip.OpenReader(postsData)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	p := newPostsPlace(t)
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	p.wantValues("dead", nil)
	r := p.startWithout()
	r.awaitLead()
	if err := r.PauseSink(t.Context(), "dead", false); err != nil {
		t.Fatal(err)
	}
	r.postNumber(postsKept)
	all := numbers(0, postsKept+1)
	p.awaitValues("split/topic=orders", all...)
	r.awaitSent("rows", 1)
	r.stop()
	p.wantValues("dead", all[1:2])
	if got, want := p.rows("rows.db"), slices.Delete(all, 1, 2); !slices.Equal(got, want) {
		t.Errorf("the rows are %q, want %q", got, want)
	}
}

func makePostsData(t *testing.T) {
	t.Helper()
	p := newPostsPlace(t)
	r := p.startWithout()
	r.awaitLead()
	if err := r.PauseSink(t.Context(), "dead", true); err != nil {
		t.Fatal(err)
	}
	for n := range postsKept {
		r.postNumber(n)
		p.awaitValues("split/topic=orders", numbers(0, n+1)...)
	}
	r.stop()
	if err := os.Remove(p.path("data/reserve")); err != nil {
		t.Fatal(err)
	}
	archived(t, postsData, p.dir)
}
