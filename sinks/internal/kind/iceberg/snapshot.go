package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/release"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// manifestPrefix begins the names of the sink's manifests. It merges no others.
const manifestPrefix = "forebay-"

// snapshot writes the metadata files of a snapshot that follows main and adds the draft's data.
func (d *draft) snapshot(ctx context.Context, v *view) (catalog.Snapshot, error) {
	if d.added == nil {
		d.snapshotID = 1 + rand.Int64N(math.MaxInt64)
	}
	s := catalog.Snapshot{
		ID: d.snapshotID, SequenceNumber: v.LastSequenceNumber + 1, SchemaID: new(v.CurrentSchemaID),
		Summary: summarize(v.Main(), d.data),
	}
	if parent := v.Main(); parent != nil {
		s.ParentID = new(parent.ID)
	}
	manifests, err := d.table.manifests(ctx, v)
	if err != nil {
		return s, err
	}
	if len(d.data) > 0 {
		if err := d.writeAdded(ctx); err != nil {
			return s, err
		}
		manifests = slices.Insert(d.merge(ctx, v, manifests), 0, d.added)
	}
	var list bytes.Buffer
	if err := iceberg.WriteManifestList(tableFormat, &list, s.ID, s.ParentID, &s.SequenceNumber, 0, manifests); err != nil {
		return s, fmt.Errorf("encoding a manifest list: %w", err)
	}
	d.list, err = d.put(ctx, fmt.Sprintf("snap-%d-", s.ID), list.Bytes())
	// A table's history must not go back in time, whatever the clocks of its writers say.
	s.ManifestList, s.TimestampMS = d.list, max(time.Now().UnixMilli(), v.LastUpdatedMS+1)
	return s, err
}

// manifests reads the manifest list of main.
func (t *table) manifests(ctx context.Context, v *view) ([]iceberg.ManifestFile, error) {
	main := v.Main()
	if main == nil {
		return nil, nil
	}
	content, err := t.files.Get(ctx, main.ManifestList)
	if err != nil {
		return nil, fmt.Errorf("reading its manifest list: %w", err)
	}
	all, err := iceberg.ReadManifestList(bytes.NewReader(content))
	if err != nil {
		return nil, fmt.Errorf("decoding the manifest list %s: %w", main.ManifestList, err)
	}
	for _, m := range all { // format 2 cannot say "unknown", and readers would skip the manifest
		if min(m.AddedDataFiles(), m.ExistingDataFiles()) < 0 || min(m.AddedRows(), m.ExistingRows()) < 0 {
			return nil, errors.New("it has manifests of format 1 without counts: rewrite them, in Spark with rewrite_manifests")
		}
	}
	return all, nil
}

// writeAdded writes the manifest of the data files, once. Its entries get their sequence number
// from the list, so it serves every try.
func (d *draft) writeAdded(ctx context.Context) (err error) {
	if d.added != nil {
		return nil
	}
	d.added, err = d.writeManifest(ctx, d.base, func(w *iceberg.ManifestWriter) error {
		for _, f := range d.data {
			if err := w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &d.snapshotID, nil, nil, f)); err != nil {
				return &privateError{err}
			}
		}
		return nil
	})
	return err
}

// writeManifest writes a manifest with the schema and spec of v.
func (d *draft) writeManifest(ctx context.Context, v *view, fill func(*iceberg.ManifestWriter) error) (iceberg.ManifestFile, error) {
	var content bytes.Buffer
	w, err := iceberg.NewManifestWriter(tableFormat, &content, v.shape().ManifestSpec(), v.Schema(), d.snapshotID)
	if err == nil {
		err = fill(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("making a manifest: %w", err)
	}
	location, err := d.put(ctx, manifestPrefix, content.Bytes())
	if err != nil {
		return nil, err
	}
	m, err := w.ToManifestFile(location, int64(content.Len()))
	if err != nil {
		return nil, err
	}
	return withEmptyBounds(m), nil
}

// withEmptyBounds corrects a new manifest. The library gives a nil slice as the bound "", and that
// is stored as null. Readers would take all its partitions for null, and skip the manifest.
func withEmptyBounds(m iceberg.ManifestFile) iceberg.ManifestFile {
	fields := m.Partitions()
	for _, f := range fields {
		for _, bound := range []*[]byte{f.LowerBound, f.UpperBound} {
			if bound != nil && *bound == nil {
				*bound = []byte{}
			}
		}
	}
	return iceberg.NewManifestFile(tableFormat, m.FilePath(), m.Length(), m.PartitionSpecID(), m.SnapshotID()).
		Content(m.ManifestContent()).SequenceNum(m.SequenceNum(), m.MinSequenceNum()).Partitions(fields).
		AddedFiles(m.AddedDataFiles()).AddedRows(m.AddedRows()).
		ExistingFiles(m.ExistingDataFiles()).ExistingRows(m.ExistingRows()).Build()
}

// summarize returns the usual summary of an append. Engines plan with the totals, so one that the
// parent lacks is left out and not guessed.
func summarize(parent *catalog.Snapshot, data []iceberg.DataFile) map[string]string {
	added, partitions := map[string]int64{}, map[string]bool{}
	for _, f := range data {
		added["data-files"]++
		added["records"] += f.Count()
		added["files-size"] += f.FileSizeBytes()
		partitions[path.Dir(f.FilePath())] = true
	}
	summary := map[string]string{
		"operation": "append", "changed-partition-count": strconv.Itoa(len(partitions)),
		"engine-name": "forebay", "engine-version": release.Version,
	}
	for name, n := range added {
		summary["added-"+name] = strconv.FormatInt(n, 10)
	}
	for _, name := range []string{"data-files", "records", "files-size", "delete-files", "position-deletes", "equality-deletes"} {
		before := "0"
		if parent != nil {
			before = parent.Summary["total-"+name]
		}
		if n, err := strconv.ParseInt(before, 10, 64); err == nil {
			summary["total-"+name] = strconv.FormatInt(n+added[name], 10)
		}
	}
	return summary
}
