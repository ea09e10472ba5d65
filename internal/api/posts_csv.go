package api

import (
	"fmt"
	"time"

	"forebay/internal/notice"
)

// CSVWarning describes a request whose CSV was stored but may have been misinterpreted. It contains
// either AmbiguousColumn, or OldHeader and NewHeader.
type CSVWarning struct {
	Receiver string `json:"receiver"`
	Topic    string `json:"topic"`
	// At is the time at which the request was stored. Partition and Offset identify its first
	// record.
	At        time.Time `json:"at"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	// AmbiguousColumn is a column that contains a number such as 1.500, in which the period could
	// be either a decimal separator or a thousands separator.
	AmbiguousColumn string `json:"ambiguousColumn,omitempty"`
	// OldHeader and NewHeader contain the start of the header row before and after a change.
	OldHeader string `json:"oldHeader,omitempty"`
	NewHeader string `json:"newHeader,omitempty"`
	// ByPosition is true if the rows are stored as text, so that mappings read their fields by
	// position.
	ByPosition bool `json:"byPosition,omitempty"`
}

func (d *diagnosis) postedCSV() {
	for _, w := range d.status.CSVWarnings {
		if w.AmbiguousColumn != "" {
			d.add(w.Receiver, nil, w.ambiguousNumbers())
		} else {
			d.add(w.Receiver, nil, w.changedHeader())
		}
	}
}

func (w CSVWarning) request() string {
	return fmt.Sprintf("topic %s at %s UTC (partition %d, offset %d)", w.Topic, w.At.UTC().Format(time.DateTime), w.Partition, w.Offset)
}

func (w CSVWarning) ambiguousNumbers() notice.Notice {
	return notice.Notice{
		Code: notice.ReceiverNumbers,
		Message: fmt.Sprintf("Receiver %s stored ambiguous CSV numbers in %s: column %s contains values like 1.500, which sinks interpret as one and a half.",
			w.Receiver, w.request(), w.AmbiguousColumn),
		Next: `If the period separates thousands, set csv.decimalSeparator = "," and csv.thousandsSeparator = "." on the receiver, ` +
			`and correct the rows that are already stored. Otherwise, set csv.decimalSeparator = ".", or add the column to csv.textColumns.`,
	}
}

func (w CSVWarning) changedHeader() notice.Notice {
	risk, advice := "Columns that are no longer in the header may stop receiving values.", "Check that the sinks' columns match the new names."
	if w.ByPosition {
		risk = "A mapping that reads fields by position may write values to the wrong columns."
		advice = `Check the mappings, or set csv.rows = "objects" on the receiver and read fields by name.`
	}
	return notice.Notice{
		Code:    notice.ReceiverHeader,
		Message: fmt.Sprintf("Receiver %s detected a changed CSV header in %s: %s changed to %s. %s", w.Receiver, w.request(), w.OldHeader, w.NewHeader, risk),
		Next:    advice + " This warning clears one day after the last change, or when you set csv.acceptHeaderChanges = true.",
	}
}
