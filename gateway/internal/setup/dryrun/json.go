package dryrun

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"forebay/internal/record"
)

// outcome is the JSON form of one tried record.
type outcome struct {
	Record  string `json:"record"`
	Outcome string `json:"outcome"`
	// Header comes with the first row, in formats that have one.
	Header string `json:"header,omitempty"`
	// Row is what the sink would write. RowBase64 replaces it if that is not UTF-8.
	Row       *string `json:"row,omitempty"`
	RowBase64 []byte  `json:"rowBase64,omitempty"`
	Reason    string  `json:"reason,omitempty"`
}

// printJSON counts and prints what try has found.
func (r *trial) printJSON(where string, keep bool, refusal error) error {
	o := outcome{Record: where}
	switch {
	case refusal != nil:
		r.Refused++
		o.Outcome, o.Reason = "refused", record.Reveal(refusal.Error())
	case !keep:
		r.LeftOut++
		o.Outcome = "leftOut"
	default:
		row := bytes.TrimSuffix(r.line, []byte("\n"))
		if r.Written == 0 {
			o.Header = string(bytes.TrimSuffix(r.preview.Header, []byte("\n")))
			row = bytes.TrimPrefix(row, r.preview.Header)
		}
		r.Written++
		o.Outcome = "written"
		if utf8.Valid(row) {
			o.Row = new(string(row))
		} else {
			o.RowBase64 = row
		}
	}
	encoder := json.NewEncoder(r.Rows)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(o)
}
