package crosstest

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

const restColumn = "_rest"

// oracle compares a destination with a story.
type oracle struct {
	*story
	sink *Sink
	// columnOf has the column in which each field was first found, by the field's names.
	columnOf map[string]string
}

// checkRows wants one row for each surviving record, with all its values and no others.
func (o *oracle) checkRows(rows []Row) error {
	events := o.survivors()
	for _, row := range rows {
		offset, err := strconv.ParseInt(row[sequenceName].Text, 10, 64)
		e, isExpected := events[offset]
		if err != nil || !isExpected {
			return fmt.Errorf("a row is repeated, outdated or deleted: %v", row)
		}
		delete(events, offset)
		if err := o.checkRow(e, maps.Clone(row)); err != nil {
			return fmt.Errorf("offset %d, of version %d: %w", offset, e.version, err)
		}
	}
	if len(events) > 0 {
		return fmt.Errorf("the offsets %v have no row", slices.Sorted(maps.Keys(events)))
	}
	return nil
}

// checkRow removes from the row what it has checked.
func (o *oracle) checkRow(e event, row Row) error {
	var rest Cell
	if cell := row[restColumn]; cell.Form != Null {
		rest = cell.asDocument()
	}
	for _, m := range o.expect(e.row) {
		column, err := o.findColumn(row, m)
		if err != nil {
			return err
		}
		kept, isKept := rest.Members[m.name]
		switch {
		case isKept && o.needsColumn(m, column):
			err = fmt.Errorf("the rest column has %v, which belongs in a column", kept)
		case isKept:
			err = o.compare(m.value, kept)
		default:
			err = o.compare(m.value, row[column])
		}
		if err != nil {
			return fmt.Errorf("field %s, of type %v, in column %q: %w", m.name, m.dataType, column, err)
		}
		delete(row, column)
		delete(rest.Members, m.name)
	}
	maps.DeleteFunc(row, func(name string, _ Cell) bool { return strings.HasPrefix(name, "_") }) // the origin and the rest
	return errors.Join(o.wantNulls(row), o.wantNulls(rest.Members))
}

// findColumn returns the column of a field, or "". Where columns outlast a batch, a field must have only
// one, whatever its name is.
func (o *oracle) findColumn(row Row, m member) (column string, _ error) {
	if o.sink.Columns == RecordColumns {
		return m.name, nil
	}
	identity := strings.Join(m.allNames, " or ")
	for _, name := range m.allNames {
		if _, has := row[name]; !has {
			continue
		}
		if earlier := o.columnOf[identity]; earlier != "" && earlier != name {
			return "", fmt.Errorf("a renamed field has the two columns %q and %q", earlier, name)
		}
		column, o.columnOf[identity] = name, name
	}
	return column, nil
}

// needsColumn tells whether it would be a defect to keep a value in the rest column.
func (o *oracle) needsColumn(m member, column string) bool {
	switch {
	case !o.format.isTyped || m.extreme:
		return false
	case o.sink.Columns == StatedColumns: // the column may be missing, or too narrow for a number
		return column != "" && !m.kind.isBare()
	case o.sink.FixedScale, o.sink.FloatJSON && !m.isScalar():
		return !m.hasDecimal()
	}
	return true
}

func (o *oracle) isNull(c Cell) bool {
	return c.Form == Null || (o.sink.NoNullLists && c.Form == List && !c.isJSON && len(c.Elements) == 0)
}

func (o *oracle) wantNulls(cells map[string]Cell) error {
	for name, cell := range cells {
		if !o.isNull(cell) {
			return fmt.Errorf("%q has %v, which the record lacks or hides", name, cell)
		}
	}
	return nil
}

func (o *oracle) compare(want value, got Cell) error {
	if got.Form == Scalar && !got.isJSON && !want.isScalar() {
		got = got.asDocument()
	}
	switch {
	case want.null:
		if o.isNull(got) {
			return nil
		}
	case want.kind == list:
		if got.Form == List && len(got.Elements) == len(want.parts) {
			return o.compareElements(want, got)
		}
	case !want.isScalar():
		if got.Form == Object {
			return o.compareMembers(want, got)
		}
	case got.Form == Scalar && o.sameScalar(want, got):
		return nil
	}
	if want.kind == blob && !want.null {
		return fmt.Errorf("got %v, want the bytes %q", got, want.spelled)
	}
	return fmt.Errorf("got %v, want %s", got, document(want, jsonScalar))
}

func (o *oracle) compareElements(want value, got Cell) error {
	for i, part := range want.parts {
		if part.kind == blob && !part.null && o.sink.CopiesAsBase64 && o.format.unwrap != "" {
			part = value{dataType: &dataType{kind: text}, spelled: base64.StdEncoding.EncodeToString([]byte(part.spelled))}
		}
		if err := o.compare(part, got.Elements[i]); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
	}
	return nil
}

// compareMembers wants a record's own names in JSON. A struct may have another name of a field.
func (o *oracle) compareMembers(want value, got Cell) error {
	cells := maps.Clone(got.Members)
	for _, m := range o.members(want) {
		name := m.name
		if !got.isJSON {
			var err error
			if name, err = o.findColumn(cells, m); err != nil {
				return err
			}
		}
		if err := o.compare(m.value, cells[name]); err != nil {
			return fmt.Errorf("member %s: %w", m.name, err)
		}
		delete(cells, name)
	}
	return o.wantNulls(cells)
}

func (o *oracle) sameScalar(want value, got Cell) bool {
	if needsQuotes := !want.kind.isBare() || want.extreme; got.isJSON && got.isQuoted != needsQuotes {
		return false
	}
	if got.isJSON && o.sink.FloatJSON && want.kind == decimal && !o.format.restTakesMisfits { // the sink warns of that
		stored, err := strconv.ParseFloat(got.Text, 64)
		return err == nil && math.Abs(stored-want.float()) <= math.Abs(stored)*1e-15
	}
	switch want.kind {
	case boolean:
		return got.Text == want.spelled || got.Text == fmt.Sprint(want.integer())
	case int32s, int64s, decimal:
		a, _ := new(big.Rat).SetString(want.spelled)
		b, isNumber := new(big.Rat).SetString(got.Text)
		return isNumber && (a.Cmp(b) == 0 || (want.kind == decimal && !o.format.isTyped && printsFloat(want, got.Text)))
	case float32s, float64s:
		a := want.float()
		b, err := strconv.ParseFloat(got.Text, 64)
		return err == nil && (a == b || (math.IsNaN(a) && math.IsNaN(b)) || (want.kind == float32s && float32(a) == float32(b)))
	case date, clock, millis, micros:
		a, _ := parseTime(want.spelled)
		b, isTime := parseTime(got.Text)
		return isTime && a.Equal(b)
	case blob:
		if got.isJSON || o.sink.BytesAsBase64 {
			return got.Text == base64.StdEncoding.EncodeToString([]byte(want.spelled))
		}
	}
	return got.Text == want.spelled
}

// printsFloat tells whether a decimal is a long print of the stored float. Without a schema that states
// decimals, nothing distinguishes the two.
func printsFloat(want value, stored string) bool {
	f, _ := strconv.ParseFloat(stored, 64)
	_, fraction, _ := strings.Cut(strings.TrimRight(want.spelled, "0"), ".")
	return fraction != "" && strings.TrimRight(want.spelled, "0") == strconv.FormatFloat(f, 'f', len(fraction), 64)
}

// checkSecrets searches everything in the destination for the hidden values.
func (o *oracle) checkSecrets(content Content) error {
	all := bytes.Join(content.Raw, []byte{0})
	for _, row := range content.Rows {
		all = Cell{Members: row}.appendTexts(all)
	}
	for _, secret := range o.secrets {
		for _, form := range disguises(secret) {
			if bytes.Contains(all, []byte(form)) {
				return fmt.Errorf("the destination has the hidden value %q as %q", secret, form)
			}
		}
	}
	return nil
}

// disguises lists a text, its hex, and its base64 at each of the three positions in a longer text.
func disguises(secret string) []string {
	inHex := hex.EncodeToString([]byte(secret))
	forms := []string{secret, inHex, strings.ToUpper(inHex)}
	for skipped := range 3 {
		whole := secret[skipped:]
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(whole[:len(whole)/3*3])))
	}
	return forms
}
