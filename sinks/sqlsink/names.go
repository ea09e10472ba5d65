package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// maxTarget bounds Target.Table on a server, in bytes. It is a part of the ledger's key.
const maxTarget = 512

// names gives the table of each record. One goroutine uses it at a time.
type names struct {
	// texts holds the literal text before, between and after the expressions. The expressions are
	// the columns of the program.
	texts   []string
	program *mapping.Program
	rows    sinks.Rows
	name    []byte
}

// parseTable checks Target.Table, and compiles its expressions.
func (l *layout) parseTable() error {
	table := l.target.Table
	if table == "" {
		return setting.ErrRequired
	}
	if strings.Contains(table, "{") {
		var err error
		switch l.names, err = parseNames(table, l.mapper); {
		case l.traits.Server && len(table) > maxTarget:
			return fmt.Errorf("is longer than %d bytes", maxTarget)
		case err == nil:
			table = strings.Join(l.names.texts, "x")
		case l.traits.Server:
			return fmt.Errorf("%q: %w", table, err)
		default: // version 0.2 takes any name for a table in a file
			l.doubts = append(l.doubts, fmt.Sprintf("table %q is treated as a literal name, because %v", table, err))
		}
	}
	if err := l.checkTableName(table); err != nil {
		return fmt.Errorf("%q: %w", l.target.Table, err)
	}
	return nil
}

// checkTableName says why no table can have this name. Its error does not quote the name.
func (l *layout) checkTableName(name string) error {
	lower, reserved := LowerASCII(name), l.traits.Reserved
	switch {
	case name == "":
		return errors.New("the name is empty")
	case !utf8.ValidString(name):
		return errors.New("the name is not valid UTF-8")
	case strings.ContainsRune(name, 0):
		return errors.New("a name must not contain a zero byte")
	case reserved != "" && (strings.HasPrefix(lower, "forebay_") || strings.HasPrefix(lower, reserved)):
		return fmt.Errorf("names that start with forebay_ or %s are reserved", reserved)
	case strings.HasPrefix(lower, "forebay_"):
		return errors.New("names that start with forebay_ are reserved")
	}
	return l.dialect.CheckName(name)
}

// parseNames compiles a name such as events_{topic}. mapper is that of the sink.
func parseNames(table string, mapper sinks.Mapper) (*names, error) {
	n := new(names)
	var source mapping.Config
	for {
		text, rest, found := strings.Cut(table, "{")
		n.texts = append(n.texts, text)
		if !found {
			break
		}
		end := closingBrace(rest)
		if end < 0 {
			return nil, errors.New("an opening { has no matching }")
		}
		source.Columns = append(source.Columns, mapping.Column{Name: fmt.Sprint("table ", len(n.texts)), Value: rest[:end]})
		table = rest[end+1:]
	}
	program, err := mapping.OfSameEvents(mapper, source.Columns)
	if err != nil {
		var reasons []string
		sinks.EachSetting(err, func(_ string, reason error) { reasons = append(reasons, reason.Error()) })
		return nil, fmt.Errorf("an expression in {…} does not compile: %s", strings.Join(reasons, "; "))
	}
	n.program = program
	n.rows = sinks.Rows{ColumnsOnly: true, Key: slices.Repeat([]bool{true}, len(source.Columns)), KeyNames: program.Columns()}
	return n, nil
}

// closingBrace returns the index of the } that ends an expression, or -1.
func closingBrace(s string) int {
	var quote byte
	for i, depth := 0, 0; i < len(s); i++ {
		switch c := s[i]; {
		case quote != 0 && quote != '`' && c == '\\':
			i++
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '{':
			depth++
		case c == '}' && depth == 0:
			return i
		case c == '}':
			depth--
		}
	}
	return -1
}

func (n *names) clone() *names {
	if n == nil {
		return nil
	}
	c := &names{texts: n.texts, program: n.program.Clone(), rows: n.rows}
	c.rows.List = nil
	return c
}

// errTombstone leaves out a tombstone, which has no source. The delete before it had one.
var errTombstone = errors.New("the tombstone has no source from which to derive a table name, so it is skipped")

// fetching is [names.of] that first fetches the schemas which the expressions need. Its errors are those
// of [sinks.Apply].
func (n *names) fetching(ctx context.Context, rec *record.Record) (name []byte, refused, err error) {
	for {
		if name, refused = n.of(rec); refused == nil {
			return name, nil, nil
		}
		missing, ok := errors.AsType[sinks.Missing](refused)
		if !ok {
			return nil, refused, nil
		}
		if err := missing.Fetch(ctx); err != nil {
			return nil, nil, fmt.Errorf("resolving the table name for %s/%d offset %d: %w", rec.Topic, rec.Partition, rec.Offset, err)
		}
	}
}

// of returns the name of a record's table. It is valid until the next call. An error refuses the
// record, unless it is a [sinks.Missing].
func (n *names) of(rec *record.Record) ([]byte, error) {
	n.rows.List = n.rows.List[:0]
	// Only a delete needs its key to be read.
	n.rows.DeleteOnNil = rec.Value == nil || n.program.GivesChanges()
	n.rows.Keyed = n.rows.DeleteOnNil
	if err := n.program.MapRows(rec, &n.rows); err != nil {
		return nil, err
	}
	if len(n.rows.List) == 0 {
		return nil, errTombstone
	}
	n.name = append(n.name[:0], n.texts[0]...)
	for i, part := range n.rows.List[0].Cells {
		switch part.Class {
		case Text, Bytes, Int:
			n.name = part.AppendText(n.name)
		default:
			if rec.Value == nil {
				return nil, errors.New("cannot derive a table name for a tombstone, because an expression in the table setting needs the record's value: " +
					"derive the name from the topic, the key or a header")
			}
			return nil, errors.New("an expression in the table setting returned neither text nor an integer")
		}
		n.name = append(n.name, n.texts[i+1]...)
	}
	if len(n.name) > maxTarget {
		return nil, fmt.Errorf("the table name is longer than %d bytes", maxTarget)
	}
	return n.name, nil
}

// errTable is the reason to refuse the records of a table.
func errTable(name string, reason error) error {
	return fmt.Errorf("table %s: %w", record.Private(name), reason)
}
