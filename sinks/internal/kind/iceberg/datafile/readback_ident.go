package datafile

import (
	"context"
	"slices"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/mapped"
)

// identifier describes changes to an audit and to a rewind. It is not safe for concurrent use.
type identifier struct {
	*rowkey.Identifier
	// versionColumn is the index of the version column, or -1.
	versionColumn int
}

func (b *binding) newIdentifier() *identifier {
	origin, err := audited.OriginOf(mapped.Describe(b.mapper), func(name string) int {
		id := b.originID(name)
		return slices.IndexFunc(b.columns, func(c *column) bool { return c.field.ID == id })
	})
	known := &origin
	if err != nil {
		known = nil
	}
	return &identifier{Identifier: rowkey.NewIdentifier(b.newKeys(), known), versionColumn: b.version}
}

// writeOf returns the key, the version and the kind of a change.
func (d *identifier) writeOf(c *Change) readback.Write {
	w := readback.Write{Key: d.Key(c.Key), Version: d.versionOf(c)}
	if c.Delete {
		w.Flags = readback.DeleteFlag(c.isSoftDelete())
	}
	return w
}

// evaluate is the [readback.Evaluator] of an audit and of a rewind. It calls complete for each
// write, so that the caller can add its own details while [rowkey.Identifier.Exact] refers to that key.
func (d *identifier) evaluate(ctx context.Context, k *Keyed, rec *sinks.Record, into *readback.Outcome, complete func(*readback.Write, *Change)) error {
	changes, refused, err := k.Changes(ctx, rec)
	into.Reset()
	into.Stream = d.StreamOf(rec)
	into.Refused = refused
	into.Rows = len(changes)
	for i := range changes {
		into.Writes = append(into.Writes, d.writeOf(&changes[i]))
		complete(&into.Writes[i], &changes[i])
	}
	return err
}

// versionOf returns "" for a change that applies regardless of the stored version.
func (d *identifier) versionOf(c *Change) readback.Version {
	if c.Version == nil && (c.Delete || slices.Contains(c.Kept, d.versionColumn)) {
		return ""
	}
	return d.Version(c.Version)
}
