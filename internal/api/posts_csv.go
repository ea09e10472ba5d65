package api

import (
	"fmt"
	"time"
)

// CSVWarning describes a request whose CSV was stored, but may have been misread. It has either
// AmbiguousColumn or the two headers.
type CSVWarning struct {
	Receiver string `json:"receiver"`
	Topic    string `json:"topic"`
	// At is when the request was stored. Partition and Offset name its first record.
	At        time.Time `json:"at"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	// AmbiguousColumn has a number such as 1.500, whose point may separate decimals or thousands.
	AmbiguousColumn string `json:"ambiguousColumn,omitempty"`
	// OldHeader and NewHeader are the beginnings of the header rows before and after a change.
	OldHeader string `json:"oldHeader,omitempty"`
	NewHeader string `json:"newHeader,omitempty"`
	// ByPosition is true if the rows are stored as text, so that mappings read them by position.
	ByPosition bool `json:"byPosition,omitempty"`
}

func (d *diagnosis) postedCSV() {
	for _, w := range d.status.CSVWarnings {
		if w.AmbiguousColumn != "" {
			d.add(w.ambiguousNumbers())
		} else {
			d.add(w.changedHeader())
		}
	}
}

func (w CSVWarning) request() string {
	return fmt.Sprintf("topic %s at %s UTC (partition %d, offset %d)", w.Topic, w.At.UTC().Format(time.DateTime), w.Partition, w.Offset)
}

func (w CSVWarning) ambiguousNumbers() Finding {
	return Finding{
		Kind: "receiverNumbers", Subject: w.Receiver,
		Text: fmt.Sprintf("Receiver %s stored ambiguous CSV numbers in %s: column %s has values like 1.500, which sinks read as one and a half.",
			w.Receiver, w.request(), w.AmbiguousColumn),
		Help: `If the point separates thousands, set csv.decimalSeparator = "," and csv.thousandsSeparator = "." in the receiver, ` +
			`and correct the stored rows. Otherwise set csv.decimalSeparator = ".", or add the column to csv.textColumns.`,
	}
}

func (w CSVWarning) changedHeader() Finding {
	risk, advice := "Columns whose names are gone may no longer receive values.", "Check that the sinks' columns match the new names."
	if w.ByPosition {
		risk = "A mapping that reads by position may put values into the wrong columns."
		advice = `Check the mappings, or set csv.rows = "objects" in the receiver and read by name.`
	}
	return Finding{
		Kind: "receiverHeader", Subject: w.Receiver,
		Text: fmt.Sprintf("Receiver %s got a changed CSV header for %s: %s became %s. %s", w.Receiver, w.request(), w.OldHeader, w.NewHeader, risk),
		Help: advice + " The warning ends a day after the last change, or when you set csv.acceptHeaderChanges = true.",
	}
}
