package iceberg

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// lake is one table's name in a catalog, with what other programs do to that table.
type lake struct {
	t        testing.TB
	settings *Settings
	mapping  *mapping.Config
	// fake is nil if the catalog is the real one.
	fake *catalogtest.Server
	// other reaches the table as another program.
	other *table
}

// newLake takes the URL of the real catalog, or "".
func newLake(t testing.TB, url string) *lake {
	l := &lake{t: t, settings: defaults()}
	if url == "" {
		l.fake = catalogtest.New(t)
		url = l.fake.URL
	}
	l.settings.Catalog, l.settings.Table = url, "db.t"+strings.ToLower(rand.Text())
	l.other = l.sink().table
	return l
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (l *lake) sink() *Sink {
	l.t.Helper()
	return l.build().(*Sink)
}

func (l *lake) build() sinks.Sink {
	l.t.Helper()
	var env sinks.Env
	if l.mapping != nil {
		program, err := mapping.Compile(*l.mapping)
		check(l.t, err)
		env.Mapper = program
	}
	sink, err := new(*l.settings).New(env)
	check(l.t, err)
	l.t.Cleanup(func() { check(l.t, sink.Close()) })
	return sink
}

// at returns the identity of a lane that has delivered the batches below next, in term 1.
func at(lane uint32, next uint64) sinks.Identity {
	id := sinktest.Identity(1, next)
	id.Lane, id.Next.Lane, id.Claimed, id.Held = lane, lane, next > 1, next
	return id
}

func (l *lake) open(id sinks.Identity) *Sink {
	l.t.Helper()
	s := l.sink()
	check(l.t, s.Open(l.t.Context(), id))
	return s
}

// batch returns a batch with one record for each value.
func batch(s *Sink, seq uint64, values ...string) sinks.Batch {
	recs := sinktest.Records(int64(seq)*100, len(values))
	for i, value := range values {
		recs[i].Value = []byte(value)
	}
	b := sinktest.NewBatch(s.lane.id.Term, seq, recs)
	b.ID.Lane = s.lane.id.Lane
	return b
}

func (l *lake) deliver(s *Sink, seq uint64, values ...string) {
	l.t.Helper()
	b := batch(s, seq, values...)
	check(l.t, s.Deliver(l.t.Context(), b, sinktest.Accept))
	b.ID.Seq++
	check(l.t, s.Advanced(l.t.Context(), b.ID, b.ID))
}

func (l *lake) read() *icebergrows.Table {
	return icebergrows.Load(l.t, l.settings.Catalog, l.settings.Table)
}

// has expects the values of a column, in any order and without the nulls.
func (l *lake) has(column string, want ...string) {
	l.t.Helper()
	var got []string
	for row := range l.read().Rows(l.t) {
		if v := row.Get(column); !v.IsNull() {
			got = append(got, v.String())
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		l.t.Fatalf("column %s has %q, want %q", column, got, want)
	}
}

func (l *lake) metadata() *catalog.Metadata {
	l.t.Helper()
	m, err := l.other.catalog.LoadTable(l.t.Context())
	check(l.t, err)
	return m
}

func (l *lake) update(updates ...catalog.Update) {
	l.t.Helper()
	_, err := l.other.catalog.Commit(l.t.Context(), nil, updates)
	check(l.t, err)
}

// checkpoint returns a function that rolls the table back to its present snapshot.
func (l *lake) checkpoint() (rollBack func()) {
	m := l.metadata()
	return func() { l.update(m.MoveMain(m.Main().ID)) }
}

// expire removes all snapshots but the current one.
func (l *lake) expire() {
	m := l.metadata()
	for _, s := range m.Snapshots {
		if s.ID != m.Main().ID {
			l.update(catalog.RemoveSnapshots(s.ID))
		}
	}
}

// foreign commits another program's snapshot. edit may change it, and returns its manifests.
func (l *lake) foreign(operation string, edit func(s *catalog.Snapshot) []iceberg.ManifestFile) {
	l.t.Helper()
	m := l.metadata()
	s := catalog.Snapshot{
		ID: m.LastSequenceNumber + 1, ParentID: &m.Main().ID, SequenceNumber: m.LastSequenceNumber + 1,
		TimestampMS: time.Now().UnixMilli(), Summary: map[string]string{"operation": operation},
		ManifestList: m.Location + "/metadata/" + rand.Text() + ".avro",
	}
	manifests := edit(&s)
	var list bytes.Buffer
	check(l.t, iceberg.WriteManifestList(2, &list, s.ID, s.ParentID, &s.SequenceNumber, 0, manifests))
	check(l.t, l.other.files.Put(l.t.Context(), s.ManifestList, list.Bytes()))
	l.update(catalog.AddSnapshot(s), m.MoveMain(s.ID))
}

func (l *lake) foreignManifest(s *catalog.Snapshot, content iceberg.ManifestContent, fill func(*iceberg.ManifestWriter)) iceberg.ManifestFile {
	l.t.Helper()
	m := l.metadata()
	var file bytes.Buffer
	w, err := iceberg.NewManifestWriter(2, &file, *m.Spec(), m.Schema(), s.ID, iceberg.WithManifestWriterContent(content))
	check(l.t, err)
	fill(w)
	check(l.t, w.Close())
	manifest, err := w.ToManifestFile(m.Location+"/metadata/"+rand.Text()+".avro", int64(file.Len()))
	check(l.t, err)
	check(l.t, l.other.files.Put(l.t.Context(), manifest.FilePath(), file.Bytes()))
	return draft.WithEmptyBounds(manifest)
}

// compact replaces all manifests by one.
func (l *lake) compact() {
	l.foreign("replace", func(s *catalog.Snapshot) []iceberg.ManifestFile {
		return []iceberg.ManifestFile{l.foreignManifest(s, iceberg.ManifestContentData, func(w *iceberg.ManifestWriter) {
			for _, entry := range l.read().Entries {
				check(l.t, w.Existing(entry))
			}
		})}
	})
}

// takeAway removes the table from its name. giveBack fails if the name is taken.
func (l *lake) takeAway() (giveBack func()) {
	name := l.settings.Table
	if l.fake == nil {
		l.rename(name, name+"_away")
		return func() { l.rename(name+"_away", name) }
	}
	m := l.fake.Table(name)
	l.fake.SetTable(name, nil)
	return func() {
		if l.fake.Table(name) != nil {
			l.t.Fatal("a table was made in the place of the missing one")
		}
		l.fake.SetTable(name, m)
	}
}

func (l *lake) rename(from, to string) {
	body := fmt.Sprintf(`{"source":{"namespace":["db"],"name":%q},"destination":{"namespace":["db"],"name":%q}}`, from[len("db."):], to[len("db."):])
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodPost, l.settings.Catalog+"/v1/tables/rename", strings.NewReader(body))
	check(l.t, err)
	response, err := http.DefaultClient.Do(request)
	check(l.t, err)
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		l.t.Fatalf("renaming %s: %s", from, response.Status)
	}
}

// orphans lists the sink's files that no snapshot has. Every snapshot must be readable.
func (l *lake) orphans() (all []string) {
	m, used := l.metadata(), map[string]bool{}
	for _, s := range m.Snapshots {
		used[icebergrows.Path(s.ManifestList)] = true
		manifests, entries := icebergrows.Snapshot(l.t, s.ManifestList)
		for _, manifest := range manifests {
			used[icebergrows.Path(manifest.FilePath())] = true
		}
		for _, entry := range entries {
			used[icebergrows.Path(entry.DataFile().FilePath())] = true
		}
	}
	check(l.t, filepath.WalkDir(icebergrows.Path(m.Location), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !used[path] && !strings.Contains(path, ".metadata.json") {
			all = append(all, path)
		}
		return err
	}))
	return all
}

func (l *lake) hasNoOrphans() {
	l.t.Helper()
	if left := l.orphans(); len(left) > 0 {
		l.t.Fatalf("no snapshot has %q", left)
	}
}
