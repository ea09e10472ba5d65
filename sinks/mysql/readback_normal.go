package mysql

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Normalizer = (*conn)(nil)

// Normalize implements [sqlsink.Normalizer]. A CAST gives NULL for a value that it cannot parse.
func (c *conn) Normalize(ctx context.Context, column *sqlsink.StoredColumn, texts []string) (forms []sqlsink.Value, err error) {
	typ := column.Base
	if typ == "time" {
		typ = fmt.Sprintf("TIME(%d)", column.Places)
	}
	casts := make([]string, len(texts))
	for i, text := range texts {
		casts[i] = "CAST(" + string(appendString(nil, []byte(text))) + " AS " + typ + ")"
	}
	err = c.Stream(ctx, "SELECT "+strings.Join(casts, ", "), func(values []sqlsink.Value) error {
		for _, v := range values {
			v.Bytes = bytes.Clone(v.Bytes)
			forms = append(forms, v)
		}
		return nil
	})
	return forms, err
}

// reduceYear completes a year of one or two digits.
func reduceYear(v *sqlsink.Value) error {
	switch {
	case v.Class != sqlsink.Int:
	case 1 <= v.Int && v.Int < 70:
		v.Int += 2000
	case 70 <= v.Int && v.Int < 100:
		v.Int += 1900
	}
	return nil
}

// members describes an ENUM or a SET.
type members struct {
	names []string
	isSet bool
}

var quotedMember = regexp.MustCompile(`(?s)'((?:[^'\\]|''|\\.)*)'`)

func membersOf(column *sqlsink.StoredColumn) members {
	m := members{isSet: column.Base == "set"}
	unescape := strings.NewReplacer("''", "'", `\\`, `\`, `\n`, "\n", `\r`, "\r", `\0`, "\x00")
	for _, match := range quotedMember.FindAllStringSubmatch(column.SQL, -1) {
		m.names = append(m.names, unescape.Replace(match[1]))
	}
	return m
}

// index finds a member as the usual collations do, or returns -1.
func (m members) index(name string) int {
	name = strings.TrimRight(name, " ")
	if i := slices.Index(m.names, name); i >= 0 {
		return i
	}
	return slices.IndexFunc(m.names, func(member string) bool { return sqlsink.AreAlike(member, name) })
}

// reduce gives a value the spelling of the definition. A value that the server rejects stays.
func (m members) reduce(v *sqlsink.Value) error {
	text := string(v.AppendText(nil))
	number, err := strconv.ParseUint(text, 10, 64)
	isPosition := err == nil && m.index(text) < 0
	chosen := map[int]bool{}
	switch {
	case isPosition && m.isSet:
		for i := range m.names {
			chosen[i] = number&(1<<i) != 0
		}
	case isPosition && 0 < number && number <= uint64(len(m.names)):
		chosen[int(number-1)] = true
	case !m.isSet:
		chosen[m.index(text)] = true
	case text != "":
		for name := range strings.SplitSeq(text, ",") {
			chosen[m.index(name)] = true
		}
	}
	if !chosen[-1] {
		var names []string
		for i, name := range m.names {
			if chosen[i] {
				names = append(names, name)
			}
		}
		text = strings.Join(names, ",")
	}
	*v = sqlsink.Value{Class: sqlsink.Text, Bytes: []byte(text)}
	return nil
}
