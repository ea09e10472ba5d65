package sqlsink

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks/internal/tablename"
)

// maxTarget bounds Target.Table on a server, in bytes. It is a part of the ledger's key.
const maxTarget = tablename.MaxBytes

// parseTable checks Target.Table, and compiles its expressions.
func (l *layout) parseTable() error {
	table := l.target.Table
	if table == "" {
		return setting.ErrRequired
	}
	if strings.Contains(table, "{") {
		var err error
		switch l.names, err = tablename.Compile(table, l.mapper); {
		case l.traits.Server && len(table) > maxTarget:
			return fmt.Errorf("is longer than %d bytes", maxTarget)
		case err == nil:
			table = l.names.Example()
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

// errTable is the reason to refuse the records of a table.
func errTable(name string, reason error) error {
	return fmt.Errorf("table %s: %w", record.Private(name), reason)
}
