package webhook

import (
	"bytes"
	"encoding/base64"
	"time"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
)

const (
	// maxUndecoded bounds the fields that one attempt reports, and maxFieldName each name, in bytes.
	maxUndecoded = 16
	maxFieldName = 64
	// undecodedNoticeTime is how long the notice outlasts the last such value.
	undecodedNoticeTime = time.Hour
)

// undecodedFields warns of the values of change events without schemas that are sent as they came,
// and may stand for a time or a decimal. One goroutine uses it at a time.
type undecodedFields struct {
	notices *notice.Set
	columns []textform.Column
	// ownValue is true if the mapping's value is sent in place of the event's fields.
	ownValue bool
	scratch  []byte
	// reported has the fields whose notices this attempt has raised.
	reported map[string]bool
}

// newUndecodedFields returns nil if there is nothing to watch.
func newUndecodedFields(s *Settings, m sinks.Mapper, notices *notice.Set) *undecodedFields {
	described := mapped.Describe(m)
	if !described.Changes || s.AcceptUndecoded {
		return nil
	}
	return &undecodedFields{notices: notices, columns: textform.Of(m), ownValue: described.ValueReplacesEvent, reported: map[string]bool{}}
}

// begin starts an attempt, which renews the notice of each field that it finds.
func (u *undecodedFields) begin() { clear(u.reported) }

func (u *undecodedFields) note(row *sinks.Row) {
	for i := range u.columns {
		if c := &u.columns[i]; !c.Stated && u.mayBeEncoded(&row.Cells[i]) {
			u.report([]byte(c.Name))
		}
	}
	for i := range row.Fields {
		if f := &row.Fields[i]; u.mayBeEncoded(&f.Value) && u.isSent(&f.Value, row) {
			u.report(f.Name)
		}
	}
}

func (u *undecodedFields) report(name []byte) {
	name = name[:min(len(name), maxFieldName)]
	if len(u.reported) == maxUndecoded || u.reported[string(name)] {
		return
	}
	u.reported[string(name)] = true
	u.notices.Raise(notice.Lasting{Notice: notice.SentWithoutSchema(string(name)), Until: time.Now().Add(undecodedNoticeTime)})
}

// mayBeEncoded tells whether a value without a schema is a whole number, base64 or a list.
func (u *undecodedFields) mayBeEncoded(v *typed.Value) bool {
	switch {
	case !v.Connect || v.Base64: // a list of bytes has both marks, and a schema
		return false
	case v.Class == typed.Text:
		var err error
		u.scratch, err = base64.StdEncoding.AppendDecode(u.scratch[:0], v.Bytes)
		return err == nil && len(u.scratch) > 0
	case v.Class == typed.JSON:
		return v.Bytes[0] == '['
	}
	return v.Class == typed.Int
}

func (u *undecodedFields) isSent(v *typed.Value, row *sinks.Row) bool {
	if !u.ownValue {
		return true
	}
	u.scratch = v.AppendText(u.scratch[:0])
	return bytes.Contains(row.Value, u.scratch)
}
