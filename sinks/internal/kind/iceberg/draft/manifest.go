package draft

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

// These prefixes begin the names of the sink's manifests. A manifest with delete files or deleted
// entries has editPrefix, because version 0.4 would otherwise try to merge it.
const (
	ManifestPrefix = "forebay-"
	editPrefix     = "forebay_edit-"
)

// manifestKind is what all entries of a manifest have in common.
type manifestKind struct {
	content iceberg.ManifestContent
	spec    int32
}

func kindOfManifest(m iceberg.ManifestFile) manifestKind {
	return manifestKind{m.ManifestContent(), m.PartitionSpecID()}
}

func kindOfFile(f iceberg.DataFile) manifestKind {
	if f.ContentType() == iceberg.EntryContentData {
		return manifestKind{iceberg.ManifestContentData, f.SpecID()}
	}
	return manifestKind{iceberg.ManifestContentDeletes, f.SpecID()}
}

// manifestPlan describes the contents of a new manifest.
type manifestPlan struct {
	kind manifestKind
	// added lists new files. They inherit their sequence number from the manifest list, so a retry
	// can reuse the manifest.
	added []iceberg.DataFile
	// The live entries of sources are copied. The entries whose locations are in removed, which is
	// sorted, are marked as deleted.
	sources []iceberg.ManifestFile
	removed []string
}

// key returns a string that is equal for plans that produce the same manifest.
func (p *manifestPlan) key() string {
	var locations []string
	for _, f := range p.added {
		locations = append(locations, f.FilePath())
	}
	for _, m := range p.sources {
		locations = append(locations, m.FilePath())
	}
	return strings.Join(append(locations, p.removed...), "\x00")
}

func (p *manifestPlan) prefix() string {
	if p.kind.content == iceberg.ManifestContentData && len(p.removed) == 0 {
		return ManifestPrefix
	}
	return editPrefix
}

// manifest adds a manifest to the newest snapshot. It writes the manifest unless an earlier
// snapshot of the draft has already done so.
func (d *Draft) manifest(ctx context.Context, v *state.View, p *manifestPlan) (m iceberg.ManifestFile, err error) {
	key := p.key()
	m = d.written[key]
	if m == nil {
		if m, err = d.writeManifest(ctx, v, p); err != nil {
			return nil, fmt.Errorf("creating a manifest: %w", err)
		}
		d.written[key] = m
	}
	d.manifests = append(d.manifests, m.FilePath())
	return m, nil
}

func (d *Draft) writeManifest(ctx context.Context, v *state.View, p *manifestPlan) (iceberg.ManifestFile, error) {
	shape, err := v.ShapeWithSpec(p.kind.spec)
	if err != nil {
		return nil, err
	}
	schema, err := schemaFor(v, &shape.Spec)
	if err != nil {
		return nil, err
	}
	var content bytes.Buffer
	spec := partition.ManifestSpec(shape.Spec)
	w, err := iceberg.NewManifestWriter(state.TableFormat, &content, spec, schema, d.snapshotID,
		iceberg.WithManifestWriterContent(p.kind.content))
	if err != nil {
		return nil, err
	}
	if err := d.writeEntries(ctx, w, p); err != nil {
		return nil, err
	}
	location, err := d.put(ctx, p.prefix(), content.Bytes())
	if err != nil {
		return nil, err
	}
	m, err := w.ToManifestFile(location, int64(content.Len()))
	if err != nil {
		return nil, err
	}
	return WithEmptyBounds(m), nil
}

// schemaFor returns the newest schema that has all source columns of a spec. With any other schema,
// the library would store null as the partition value of a dropped column.
func schemaFor(v *state.View, spec *iceberg.PartitionSpec) (*iceberg.Schema, error) {
	serves := func(schema *iceberg.Schema) bool {
		for _, f := range spec.Fields() {
			if _, has := schema.FindTypeByID(f.SourceID()); !has && !f.Transform.Equals(iceberg.VoidTransform{}) {
				return false
			}
		}
		return true
	}
	if serves(v.Schema()) {
		return v.Schema(), nil
	}
	newestFirst := slices.SortedFunc(slices.Values(v.Schemas), func(a, b *iceberg.Schema) int { return b.ID - a.ID })
	if i := slices.IndexFunc(newestFirst, serves); i >= 0 {
		return newestFirst[i], nil
	}
	return nil, fmt.Errorf("no schema of the table contains the source columns of partition spec %d any longer; %s", spec.ID(), tablefile.RewriteAdvice)
}

func (d *Draft) writeEntries(ctx context.Context, w *iceberg.ManifestWriter, p *manifestPlan) error {
	for _, f := range p.added {
		if err := w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &d.snapshotID, nil, nil, f)); err != nil {
			return tablefile.Redact(err)
		}
	}
	for _, m := range p.sources {
		if err := d.copyEntries(ctx, w, m, p.removed); err != nil {
			return err
		}
	}
	return w.Close()
}

// copyEntries copies the live entries of a manifest. It preserves their sequence numbers, because
// those determine which delete files apply to a data file.
func (d *Draft) copyEntries(
	ctx context.Context, w *iceberg.ManifestWriter, m iceberg.ManifestFile, removed []string,
) error {
	return d.table.Files.ReadManifest(ctx, m, func(entry iceberg.ManifestEntry) error {
		write := w.Existing
		if _, isRemoved := slices.BinarySearch(removed, entry.DataFile().FilePath()); isRemoved {
			write = w.Delete
		}
		if err := write(entry); err != nil {
			return tablefile.Redact(err)
		}
		return nil
	})
}

// WithEmptyBounds corrects the partition bounds of a new manifest. The library represents the bound
// "" as a nil slice, which is stored as null. Readers would then assume that all of the manifest's
// partitions are null, and skip the manifest.
func WithEmptyBounds(m iceberg.ManifestFile) iceberg.ManifestFile {
	fields := m.Partitions()
	for _, f := range fields {
		for _, bound := range []*[]byte{f.LowerBound, f.UpperBound} {
			if bound != nil && *bound == nil {
				*bound = []byte{}
			}
		}
	}
	return iceberg.NewManifestFile(state.TableFormat, m.FilePath(), m.Length(), m.PartitionSpecID(), m.SnapshotID()).
		Content(m.ManifestContent()).SequenceNum(m.SequenceNum(), m.MinSequenceNum()).Partitions(fields).
		AddedFiles(m.AddedDataFiles()).AddedRows(m.AddedRows()).
		ExistingFiles(m.ExistingDataFiles()).ExistingRows(m.ExistingRows()).
		DeletedFiles(m.DeletedDataFiles()).DeletedRows(m.DeletedRows()).Build()
}

// StageManifest writes the manifest of the draft's data files ahead of the commit, and returns its
// location. The commit reuses the manifest. The draft must have data files, all of the same spec.
func (d *Draft) StageManifest(ctx context.Context, v *state.View) (location string, _ error) {
	m, err := d.manifest(ctx, v, planAdditions(d.Data)[0])
	if err != nil {
		return "", err
	}
	return m.FilePath(), nil
}
