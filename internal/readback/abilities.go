package readback

import (
	"context"
	"iter"

	"forebay/internal/record"
)

// Capable is the only optional interface of a [Reader], a [Trial] or a [Folder]. Callers never
// look for other methods, so a wrapper has only this method to forward: it starts from the
// [AbilitiesOf] the value that it wraps, and replaces the abilities that it changes.
type Capable interface {
	// Abilities does no I/O, and lists the same abilities in every call.
	Abilities() Abilities
}

// Handle is a [Reader], a [Trial] or a [Folder].
type Handle interface{ Close() }

// AbilitiesOf returns the abilities that h declares, or none if h is not [Capable].
func AbilitiesOf(h Handle) Abilities {
	if capable, ok := h.(Capable); ok {
		return capable.Abilities()
	}
	return Abilities{}
}

// Abilities lists what a [Reader], a [Trial] or a [Folder] can do beyond its required methods. A
// nil field means that the ability is absent. Fields that share a comment must be set together.
type Abilities struct {
	// The following abilities are those of a Reader.

	// Evaluator is used in place of [Reader.Expect], because its outcome includes the table and the
	// reason for a refusal. A reader that sets Keyed does not need to set it.
	Evaluator Evaluator

	// Keyed is set if the destination has one row for each key.
	Keyed KeyedReader

	// UseLocators and FindKeyed read the rows of given keys without reading all rows. They require
	// Keyed. UseLocators is called before the first call of Try, and makes Try set [Write.Locator].
	// FindKeyed is then called in place of [KeyedReader.ScanKeyed]. It may pass on additional rows,
	// but must not pass on a row twice.
	UseLocators func()
	FindKeyed   func(ctx context.Context, locators Locators, each func(*KeyedRow) error) error

	// UseDeliveries and NoteDelivery find the rows of given deliveries at a cost that does not depend
	// on the destination's size. Scan may then miss copies of those rows in places where the
	// deliveries cannot have put them. UseDeliveries is called before the first record, and makes
	// Scan call progress whenever the destination responds. NoteDelivery is called after the
	// evaluation of each record that the sink has delivered, in the order of the batch.
	UseDeliveries func(progress func())
	NoteDelivery  func(Delivery)

	// NeedsPrefetch and Prefetch are for a reader that has to ask its server how some values would
	// be stored. Once NeedsPrefetch reports that the reader has met such a value, the audit passes
	// groups of records to Prefetch before it evaluates them, so that one query serves many records.
	// The results must be the same without prefetching.
	NeedsPrefetch func() bool
	Prefetch      func(ctx context.Context, records []*record.Record) error

	// AssumeSet is for a reader that leaves a column to an application unless some record sets it.
	// It makes the reader compare the given columns even if no record sets them. It is called before
	// the first record, and identifies the columns as [Traits.SetColumns] does.
	AssumeSet func(isSet func(column string) bool)

	// HasOlderRows reports whether the destination had rows before the sink first wrote to it. For
	// a destination without keys, this may take as long as a scan.
	HasOlderRows func(ctx context.Context) (bool, error)

	// DroppedTables lists the tables that the sink has written to and that no longer exist.
	DroppedTables func(ctx context.Context) ([]string, error)

	// Explain is for a destination that can lose or add rows without a fault, for example through a
	// TTL. It is called after a scan that has shown a mismatch, and returns the possible cause, or "".
	// If there is a cause, the sink is not checkable.
	Explain func(ctx context.Context, m Mismatch) (cause string, err error)

	// Database is set if the destination can be compared with a source database. It requires Keyed.
	Database Database

	// Viewer may be nil unless the reader was opened with [ForViewing].
	Viewer Viewer

	// The following abilities are those of a Trial.

	// FilledColumns lists, for each table, the columns in which one of the records so far has a value.
	FilledColumns func() map[string][]string

	// ResetsOnlyGenerated is called after ScanStored. It reports whether the database itself has
	// generated all values that [KeyedRow.Foreign] refers to, by a serial ID, a default or a trigger.
	ResetsOnlyGenerated func() bool

	// StoredTables visits each existing table of the sink, whether or not a record has named it.
	StoredTables func(ctx context.Context, visit func(*StoredTable) error) error

	// The following abilities are those of a Folder.

	// FindFiles looks up files at a cost that does not depend on the folder's size.
	FindFiles FindFilesFunc

	// OpenFormer opens the single file that the folder replaces, if the folder is named after one. It
	// gives fs.ErrNotExist if there is no such file.
	OpenFormer func(ctx context.Context) (content Content, size int64, err error)
}

// FindFilesFunc passes on the names that begin with prefix, which ends within the name of a file.
// If it cannot list those names cheaply, it passes on those of the likely names that exist.
type FindFilesFunc func(ctx context.Context, prefix string, likely iter.Seq[string], each func(name string) error) error

// Locator tells [Abilities.FindKeyed] where the row of a write is. Only the reader interprets its
// fields. A locator without a Key means that only a scan can find the row.
type Locator struct{ Table, Key string }

// Locators passes on distinct keys in groups of a few hundred. The keys of a group belong to one
// table, and all keys with the same [Key.Digest] are in one group.
type Locators func(each func(table string, keys []string) error) error

// Delivery says how a record has reached a sink.
type Delivery struct {
	// Batch is the name under which the destination has the record.
	Batch record.BatchID
	// CutAt is when the record's own batch was cut, in Unix milliseconds.
	CutAt int64
	// MayHaveOtherSettings is true unless the sink is known to have had its present settings.
	MayHaveOtherSettings bool
}

// Mismatch counts the records that have too few rows, and those that have too many.
type Mismatch struct{ Absent, Extra int64 }
