package noticeboard

import (
	"encoding/json"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// basis has the facts on which a lasting notice depends. Its JSON is the [notice.Lasting.Basis], and is
// stored in the log.
type basis struct {
	// Target is the setting table, because a sink that is given other tables no longer writes the old ones.
	Target string `json:"target"`
	// Digest is the result of [planning.Evidence.Digest].
	Digest string `json:"digest,omitempty"`

	// FirstBatch is the first batch that may have diverted values into the rest column, and Since is
	// the time of its cut, in Unix milliseconds.
	FirstBatch uint64 `json:"firstBatch,omitempty"`
	Since      int64  `json:"since,omitempty"`

	// Rivals counts the columns of a similar name that did not accept an unstored field, as id does not
	// accept _id. Unaddable is true if addColumns did not give the field a column.
	Rivals    int  `json:"rivals,omitempty"`
	Unaddable bool `json:"unaddable,omitempty"`
}

func lasting(l *model.Layout, n notice.Notice, b basis, until time.Time) notice.Lasting {
	b.Target = l.Target.Table
	text, _ := json.Marshal(b) // cannot fail for this type
	return notice.Lasting{Notice: n, Basis: string(text), Until: until}
}

// basisOf returns the zero basis for a notice of another kind of sink, which therefore ends.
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
	case notice.FieldSpellings:
		return !e.HasSplit(n.Subject.Column)
	}
	return basisOf(n).Digest != e.Digest(n.Code, n.Subject.Column)
}
