// Package draft writes the files of one commit to an Iceberg table: data files, position delete
// files, manifests and the manifest list. It builds the snapshot, but the caller sends the commit.
//
// A [Draft] deletes its files when it is closed, unless a snapshot may reference them. The caller
// must therefore pass the draft to [Offers.Add] before it sends a commit, because even a commit
// that returns an error may still be applied.
//
// Several goroutines may write the data files and edits of a draft concurrently. Everything else
// must be called from one goroutine at a time.
package draft

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/internal/kind/iceberg/warehouse"
)

// UndoTimeout bounds the deletion of one unused file. Once the attempt's context has ended, it also
// bounds the deletion of all of them. Files that are not deleted remain as orphans.
const UndoTimeout = 2 * time.Second

// backgroundBytes is the size up to which a batch's file is uploaded in the background, while the
// next file is being written.
const backgroundBytes = 1 << 20

// Table is the table to which a draft belongs.
type Table struct {
	Name   string
	Files  *tablefile.Store
	Logger *slog.Logger
}

// Draft holds the files of one attempt, and tracks which of them no snapshot can reference.
type Draft struct {
	table Table
	// token makes the names of the files unique.
	token string
	// IsFence requests a snapshot even if the draft changes no file.
	IsFence bool
	// Data lists the new data files, which were written for the schema and spec of Base.
	Data []iceberg.DataFile
	Base *state.View
	// Edits has at most one edit for each data file. The caller may replace Edits and Data before
	// each snapshot.
	Edits []Edit
	// IsCompaction declares that the edits do not change any row.
	IsCompaction bool
	// AdmitRow, if it is not nil, is called with the size of each large row before the row is
	// rewritten. An error stops the rewrite.
	AdmitRow func(bytes int64) error

	// A retry after a conflict reuses the snapshot ID and the manifests that were already written.
	snapshotID int64
	written    map[string]iceberg.ManifestFile
	// list and manifests are the locations of the metadata files that the newest snapshot adds.
	list      string
	manifests []string
	// numbered counts the metadata files, and created counts the data and delete files.
	numbered, created int

	// mu guards created, open and unused while several data files are written or closed.
	mu sync.Mutex
	// closing tracks the small files that are being closed in the background. closeFailed is set
	// when one of them fails.
	closing     *errgroup.Group
	closeFailed atomic.Bool
	// open contains the data files that have not been closed yet.
	open map[*dataStream]bool
	// unused contains the locations that Close deletes.
	unused map[string]bool
}

// New returns an empty draft, whose data files will be written for the schema and spec of base.
func New(t Table, base *state.View) *Draft {
	return &Draft{
		table: t, Base: base, token: strings.ToLower(rand.Text()), snapshotID: newSnapshotID(),
		written: map[string]iceberg.ManifestFile{}, open: map[*dataStream]bool{}, unused: map[string]bool{},
	}
}

// BatchCreator returns the function that creates the data files of a batch. The files are complete
// only after [Draft.Flush].
func (d *Draft) BatchCreator(ctx context.Context, id record.BatchID) output.Create {
	return func(folder string, _ int) (io.WriteCloser, string, error) {
		f, err := d.create(ctx, fmt.Sprintf("batch-%d-%020d", id.Lane, id.Seq), folder)
		if err != nil {
			return nil, "", err
		}
		return batchFile{f}, f.location, nil
	}
}

func (d *Draft) creatorOf(ctx context.Context, prefix string) output.Create {
	return func(folder string, _ int) (io.WriteCloser, string, error) {
		f, err := d.create(ctx, prefix, folder)
		if err != nil {
			return nil, "", err
		}
		return f, f.location, nil
	}
}

// locationOf returns the location of the data file with the given number.
func (d *Draft) locationOf(prefix, folder string, number int) string {
	return d.Base.Folder("data") + path.Join(folder, fmt.Sprintf("%s-%s-%05d.parquet", prefix, d.token, number))
}

func (d *Draft) create(ctx context.Context, prefix, folder string) (_ *dataStream, err error) {
	d.mu.Lock()
	d.created++
	f := &dataStream{draft: d, location: d.locationOf(prefix, folder, d.created), private: folder != ""}
	d.mu.Unlock()
	if f.file, err = d.table.Files.Create(ctx, f.location); err != nil {
		return nil, f.redact(err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open[f] = true
	d.unused[f.location] = true
	return f, nil
}

// Flush waits until all closed files of a batch are complete.
func (d *Draft) Flush() error {
	closing := d.closing
	d.closing = nil
	if closing == nil {
		return nil
	}
	return closing.Wait()
}

// batchFile is a data file of a batch. A small one is closed in the background, because a batch may
// have a file for each of a thousand partitions.
type batchFile struct{ *dataStream }

func (f batchFile) Close() error {
	if f.size > backgroundBytes {
		return f.dataStream.Close()
	}
	d := f.draft
	if d.closeFailed.Swap(false) {
		return cmp.Or(d.Flush(), f.dataStream.Close())
	}
	if d.closing == nil {
		d.closing = new(errgroup.Group)
		d.closing.SetLimit(fanout.Width)
	}
	d.closing.Go(func() error {
		err := f.dataStream.Close()
		if err != nil {
			d.closeFailed.Store(true)
		}
		return err
	})
	return nil
}

func (d *Draft) metadataLocation(prefix string, number int) string {
	return fmt.Sprintf("%s%s%s-%d.avro", d.Base.Folder("metadata"), prefix, d.token, number)
}

func (d *Draft) listPrefix() string { return fmt.Sprintf("snap-%d-", d.snapshotID) }

// put writes a manifest or a manifest list.
func (d *Draft) put(ctx context.Context, prefix string, content []byte) (location string, err error) {
	d.numbered++
	location = d.metadataLocation(prefix, d.numbered)
	d.unused[location] = true
	if err := d.table.Files.Put(ctx, location, content); err != nil {
		return "", fmt.Errorf("writing to %s: %w", d.Base.Folder("metadata"), err)
	}
	return location, nil
}

// MergedLocation returns the location that [Draft.Rewrite] uses for the draft's file with the given
// number. Numbers start at 1.
func (d *Draft) MergedLocation(lane uint32, folder string, number int) string {
	return d.locationOf(mergedPrefix(lane), folder, number)
}

// SetNextNumber sets the number of the next data file, so that its location is known in advance.
func (d *Draft) SetNextNumber(number int) { d.created = number - 1 }

// MetadataLocations returns every location that the metadata file with the given number can have.
// Numbers start at 1.
func (d *Draft) MetadataLocations(number int) (locations []string) {
	for _, prefix := range []string{ManifestPrefix, editPrefix, d.listPrefix()} {
		locations = append(locations, d.metadataLocation(prefix, number))
	}
	return locations
}

// ManifestList returns the location of the manifest list of the draft's newest snapshot.
func (d *Draft) ManifestList() string { return d.list }

// Keep prevents Close from deleting the given files.
func (d *Draft) Keep(locations ...string) {
	for _, location := range locations {
		delete(d.unused, location)
	}
}

// Discard makes Close delete the given files, which no snapshot may reference.
func (d *Draft) Discard(locations ...string) {
	for _, location := range locations {
		d.unused[location] = true
	}
}

// ChangesFiles reports whether the draft adds or removes any file.
func (d *Draft) ChangesFiles() bool { return len(d.Data) > 0 || len(d.Edits) > 0 }

// added returns the data files and the delete files that the next snapshot adds.
func (d *Draft) added() []iceberg.DataFile {
	all := slices.Clone(d.Data)
	for _, e := range d.Edits {
		all = append(all, e.added...)
	}
	return all
}

// removed returns the files that the next snapshot removes, by location.
func (d *Draft) removed() map[string]*tablefile.File {
	all := map[string]*tablefile.File{}
	for _, e := range d.Edits {
		for _, f := range e.Removed {
			all[f.Location] = f
		}
	}
	return all
}

// locations lists all files that the newest snapshot adds to the storage.
func (d *Draft) locations() []string {
	locations := append([]string{d.list}, d.manifests...)
	for _, f := range d.added() {
		locations = append(locations, f.FilePath())
	}
	return locations
}

// Close deletes the files that no snapshot can reference, even if ctx has ended.
func (d *Draft) Close(ctx context.Context) {
	// An error does not matter, because the files are about to be deleted.
	_ = d.Flush()
	start := time.Now()
	var aborts sync.WaitGroup
	for f := range d.open {
		aborts.Go(f.file.Abort)
	}
	aborts.Wait()
	for location := range d.unused {
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), UndoTimeout)
		err := d.table.Files.Delete(one, location)
		cancel()
		if err != nil || (ctx.Err() != nil && time.Since(start) >= UndoTimeout) {
			// The remaining files become orphans, which no reader sees.
			return
		}
	}
}

// dataStream is an open data file. It marks its errors as private if they may name a partition,
// because a partition's name contains the data of records.
type dataStream struct {
	draft    *Draft
	file     warehouse.File
	location string
	size     int
	private  bool
}

func (f *dataStream) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	f.size += n
	return n, f.redact(err)
}

func (f *dataStream) Close() error {
	f.draft.mu.Lock()
	delete(f.draft.open, f)
	f.draft.mu.Unlock()
	return f.redact(f.file.Close())
}

func (f *dataStream) redact(err error) error {
	if err == nil || !f.private {
		return err
	}
	return tablefile.Redact(err)
}
