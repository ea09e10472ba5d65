package httpin

import (
	"context"
	"net/http"
	"slices"
	"unicode/utf8"
)

// CSVObjects says how the rows of CSV and TSV become JSON objects, with the header's names.
// A value is a string, or null for an empty cell.
type CSVObjects struct {
	// AssumeHeader takes the first row for the header if the Content-Type does not say. Otherwise
	// such a request is refused.
	AssumeHeader bool
	// Separator is a comma, semicolon, tab or '|', for CSV. With 0, each body's header shows it.
	Separator byte
	// KeepSpaces keeps the spaces around a value that has no quotes.
	KeepSpaces bool
	// KeepEmptyStrings turns "" into an empty string instead of null.
	KeepEmptyStrings bool
	// Numbers says how numbers are written. With nil, cells are stored as they are written.
	Numbers *CSVNumbers
}

// reading returns how to read a body that is declared as CSV or TSV.
func (o *CSVObjects) reading(d *declaration) (reading, *refusal) {
	how, refused := d.declared()
	_, stated := d.parameters["header"]
	switch {
	case refused != nil, stated && !how.header:
		return how, refused
	case !stated && !o.AssumeHeader:
		return how, refuse(http.StatusUnsupportedMediaType, "this receiver takes field names from the header row, but the request does not declare one: "+
			"add '; header=present' to Content-Type, or set csv.assumeHeader in the receiver; to store the rows as text instead, use header=absent")
	case how.format == formatCSV:
		how.separator = o.Separator
	}
	how.objects = o
	return how, nil
}

// csvObjects adds an object to p for each row. Every object repeats the names, so a small body can
// need gigabytes. A first pass therefore only checks and measures.
func (s *share) csvObjects(ctx context.Context, q *envelope, body []byte, p *Post) *refusal {
	table, refused := s.openTable(ctx, q.how, body)
	if table == nil {
		return refused
	}
	size, refused := table.measure()
	if refused != nil {
		return refused
	}
	q.ambiguousColumn = table.numbers.ambiguousColumn(table.rows.how.separator)
	if size > q.maxBytes {
		return refuse(http.StatusRequestEntityTooLarge, "the rows require %d bytes as JSON objects, which exceeds the receiver's maxBodyBytes (%d): send fewer rows per request", size, q.maxBytes)
	}
	if refused := s.take(ctx, size); refused != nil {
		return refused
	}
	objects := make([]byte, 0, size)
	return table.eachRow(func(cells []cell) *refusal {
		start := len(objects)
		objects = table.appendObject(objects, cells)
		return s.add(ctx, &p.Values, objects[start:])
	})
}

// earlierSettings lists the settings under which the original of a repeat may have been stored
// before a reload: without a number format, and as text, for which it has nil.
func (o *CSVObjects) earlierSettings() []*CSVObjects {
	switch {
	case o == nil:
		return nil
	case o.Numbers == nil || o.Numbers.Decimal == "":
		return []*CSVObjects{nil}
	}
	asWritten := *o
	asWritten.Numbers = nil
	return []*CSVObjects{&asWritten, nil}
}

// withDigestUnder returns a copy of p with the digest that its body has under other settings. That
// finds the receipt of an original from before a reload.
func (s *share) withDigestUnder(ctx context.Context, objects *CSVObjects, q envelope, body []byte, p *Post) (*Post, *refusal) {
	if refused := q.chooseReading(objects); refused != nil {
		return nil, refused
	}
	original := &Post{Topic: p.Topic, RecordKey: p.RecordKey}
	if _, refused := s.records(ctx, &q, body, original); refused != nil {
		return nil, refused
	}
	repeat := *p
	repeat.Digest = original.digest()
	return &repeat, nil
}

// csvTable is a body whose header has been read.
type csvTable struct {
	options *CSVObjects
	header  *csvHeader
	numbers *numberReader
	// rows stays at the row after the header.
	rows csvScanner
}

// openTable reads the header. It returns nil and no refusal for a body without text.
func (s *share) openTable(ctx context.Context, how reading, body []byte) (*csvTable, *refusal) {
	body, refused := bareText(body)
	if refused != nil {
		return nil, refused
	}
	if !utf8.Valid(body) {
		return nil, refuse(http.StatusBadRequest, "line %d is not valid UTF-8: send UTF-8, or add the charset to Content-Type, such as charset=windows-1252",
			lineAt(body, validPrefix(body)))
	}
	rows := csvScanner{how: how, body: body}
	cells, refused := rows.header()
	if refused != nil || cells == nil {
		return nil, refused
	}
	if refused := s.take(ctx, int64(rows.at-rows.rowStart+columnBytes*len(cells))); refused != nil {
		return nil, refused
	}
	header, refused := newCSVHeader(&rows, cells)
	if refused != nil {
		return nil, refused
	}
	// After a single name all separators still count, so that a title is not taken for a header.
	if len(cells) > 1 {
		rows.how.separator = cells[0].separator
	}
	return &csvTable{options: how.objects, header: header, numbers: newNumberReader(how.objects.Numbers, header), rows: rows}, nil
}

// validPrefix returns the number of bytes before the first that is invalid in UTF-8.
func validPrefix(text []byte) int {
	for at := 0; ; {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size <= 1 {
			return at
		}
		at += size
	}
}

// eachRow visits the rows that are not empty. The cells are valid only during the call.
func (t *csvTable) eachRow(visit func([]cell) *refusal) *refusal {
	var cells []cell
	for rows := t.rows; rows.more(); {
		var refused *refusal
		cells, refused = rows.row(cells)
		if refused != nil {
			return refused
		}
		if !t.options.KeepSpaces {
			for i, c := range cells {
				cells[i] = c.trimmed()
			}
		}
		if !slices.ContainsFunc(cells, t.hasValue) {
			continue
		}
		if refused := t.header.check(&rows, cells); refused != nil {
			return refused
		}
		if refused := t.numbers.read(&rows, cells); refused != nil {
			return refused
		}
		if refused := visit(cells); refused != nil {
			return refused
		}
	}
	return nil
}

func (t *csvTable) hasValue(c cell) bool {
	return len(c.text) > 0 || (c.quoted && t.options.KeepEmptyStrings)
}

// measure returns the bytes of all objects.
func (t *csvTable) measure() (int64, *refusal) {
	keys := int64(len("}"))
	for _, i := range t.header.columns {
		keys += t.header.names[i].jsonSize() + int64(len(",:"))
	}
	var size int64
	refused := t.eachRow(func(cells []cell) *refusal {
		size += keys
		for i, c := range cells {
			switch {
			case len(t.header.names[i].text) == 0:
			case t.hasValue(c):
				size += c.jsonSize()
			default:
				size += int64(len(jsonNull))
			}
		}
		return nil
	})
	return size, refused
}

// appendObject appends a row. The digests of posts cover these bytes, so they must never change.
func (t *csvTable) appendObject(dst []byte, cells []cell) []byte {
	before := byte('{')
	for i, name := range t.header.names {
		if len(name.text) == 0 {
			continue
		}
		dst = append(dst, before)
		dst = name.appendJSON(dst)
		dst = append(dst, ':')
		if t.hasValue(cells[i]) {
			dst = cells[i].appendJSON(dst)
		} else {
			dst = append(dst, jsonNull...)
		}
		before = ','
	}
	return append(dst, '}')
}
