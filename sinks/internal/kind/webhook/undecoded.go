package webhook

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
)

const (
	// maxUndecoded bounds the fields that the notice names, and maxFieldName each name, in bytes.
	maxUndecoded = 16
	maxFieldName = 64
	// undecodedNoticeTime is how long the notice outlasts the last such value.
	undecodedNoticeTime = time.Hour
	// savedTimeStep is the precision of the saved time, so that few batches change the saved state.
	savedTimeStep = 10 * time.Minute
)

// undecodedFields finds the values of change events without schemas that are sent as they came,
// and may stand for a time or a decimal. One goroutine calls note at a time.
type undecodedFields struct {
	columns []textform.Column
	// ownValue is true if the mapping's value is sent in place of the event's fields.
	ownValue bool
	scratch  []byte

	mu    sync.Mutex
	names map[string]bool
	last  time.Time
}

// newUndecodedFields returns nil if there is nothing to watch.
func newUndecodedFields(s *Settings, m sinks.Mapper) *undecodedFields {
	described := mapped.Describe(m)
	if !described.Changes || s.AcceptUndecoded {
		return nil
	}
	return &undecodedFields{columns: textform.Of(m), ownValue: described.ValueReplacesEvent, names: map[string]bool{}}
}

func (u *undecodedFields) note(row *sinks.Row) {
	u.mu.Lock()
	defer u.mu.Unlock()
	found := false
	for i := range u.columns {
		if c := &u.columns[i]; !c.Stated && u.mayBeEncoded(&row.Cells[i]) {
			u.add([]byte(c.Name))
			found = true
		}
	}
	for i := range row.Fields {
		if f := &row.Fields[i]; u.mayBeEncoded(&f.Value) && u.isSent(&f.Value, row) {
			u.add(f.Name)
			found = true
		}
	}
	if found {
		u.last = time.Now()
	}
}

func (u *undecodedFields) add(name []byte) {
	name = name[:min(len(name), maxFieldName)]
	if len(u.names) < maxUndecoded && !u.names[string(name)] {
		u.names[string(name)] = true
	}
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

// undecodedState is what the notice is derived from.
type undecodedState struct {
	Fields []string  `json:"fields"`
	Last   time.Time `json:"last"`
}

// state has no fields if there is no notice.
func (u *undecodedFields) state() undecodedState {
	if u == nil {
		return undecodedState{}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.last) > undecodedNoticeTime {
		clear(u.names)
	}
	return undecodedState{Fields: slices.Sorted(maps.Keys(u.names)), Last: u.last}
}

// save rounds the time up, so that a restart never ends the notice early.
func (u *undecodedFields) save() string {
	state := u.state()
	if len(state.Fields) == 0 {
		return ""
	}
	state.Last = state.Last.Add(savedTimeStep - 1).Truncate(savedTimeStep).UTC()
	text, _ := json.Marshal(state) // texts and a present time cannot fail
	return string(text)
}

func (u *undecodedFields) restore(text string) {
	var state undecodedState
	if u == nil || json.Unmarshal([]byte(text), &state) != nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, name := range state.Fields {
		u.add([]byte(name))
	}
	u.last = state.Last
}

func (u *undecodedFields) notices() []string {
	fields := u.state().Fields
	if len(fields) == 0 {
		return nil
	}
	names := fmt.Sprintf("%q", fields)
	return []string{"change events arrive without schemas, so dates and times are sent as plain numbers, and decimals as base64. " +
		"This may affect fields such as " + sinks.Private(names) + ". Set value.converter.schemas.enable=true in the connector, " +
		"or specify each field's type in mapping.columns. If the values are correct as they are, set acceptUndecoded = true"}
}
