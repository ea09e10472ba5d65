package noticeboard

import (
	"encoding/json"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// basis holds the facts on which a lasting notice depends. Its JSON form is the
// [notice.Lasting.Basis], which is stored in the log.
type basis struct {
	// Target is the value of the table setting. If that setting changes, the sink no longer writes
	// to the old tables, so their notices end.
	Target string `json:"target"`
	// Digest is the result of [planning.Evidence.Digest].
	Digest string `json:"digest,omitempty"`

	// FirstBatch is the first batch that may have diverted values into the rest column, and Since
	// is the time at which that batch was cut, in Unix milliseconds.
	FirstBatch uint64 `json:"firstBatch,omitempty"`
	Since      int64  `json:"since,omitempty"`

	// Rivals counts the columns that have a name similar to an unstored field but did not match it,
	// as the column id does not match the field _id. Unaddable is true if addColumns did not create
	// a column for the field.
	Rivals    int  `json:"rivals,omitempty"`
	Unaddable bool `json:"unaddable,omitempty"`

	// Topic, Partition and Offset identify a truncate event that the sink has refused.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	Offset    int64  `json:"offset,omitempty"`
}

func lasting(l *sqlmodel.Layout, n notice.Notice, b basis, until time.Time) notice.Lasting {
	b.Target = l.Target.Table
	text, _ := json.Marshal(b) // cannot fail for this type
	return notice.Lasting{Notice: n, Basis: string(text), Until: until}
}

// basisOf decodes a notice's basis. It returns the zero basis for a notice that another kind of
// sink has saved, so that such a notice ends.
func basisOf(n notice.Lasting) (b basis) {
	_ = json.Unmarshal([]byte(n.Basis), &b)
	return b
}

// HasFixed reports whether the cause of a notice about the table may be gone.
func HasFixed(e *planning.Evidence, n notice.Lasting) bool {
	switch n.Code {
	case notice.UnstoredField:
		b := basisOf(n)
		return !e.StillLoses(n.Subject.Field, b.Rivals, b.Unaddable)
	case notice.TruncateRefused:
		return false // no change of the definition or the settings removes the rows
	case notice.ColumnLeftEvents:
		return !e.MayGoStale(n.Subject.Column)
	case notice.VersionMissing:
		return !e.IsVersion(n.Subject.Column) || basisOf(n).Digest != e.Digest(n.Code, n.Subject.Column)
	case notice.FieldSpellings:
		return !e.HasSplit(n.Subject.Column)
	}
	return basisOf(n).Digest != e.Digest(n.Code, n.Subject.Column)
}
