package sqlmodel

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tablename"
)

// maxTarget limits the length of Target.Table on a server, in bytes, because the setting is a part
// of the ledger's key.
const maxTarget = tablename.MaxBytes

// parseTable checks Target.Table, and compiles its expressions.
func (l *Layout) parseTable() error {
	table := l.Target.Table
	if table == "" {
		return setting.ErrRequired
	}
	if strings.Contains(table, "{") {
		var err error
		l.Pattern, err = tablename.Compile(table, l.Mapper)
		switch {
		case l.Traits.Server && len(table) > maxTarget:
			return fmt.Errorf("is longer than %d bytes", maxTarget)
		case err == nil:
			table = l.Pattern.Example()
		case l.Traits.Server:
			return fmt.Errorf("%q: %w", table, err)
		default: // version 0.2 accepted any table name in a database file
			l.warnings = append(l.warnings, fmt.Sprintf("table %q is treated as a literal name, because %v", table, err))
		}
	}
	if err := l.CheckTableName(table); err != nil {
		return fmt.Errorf("%q: %w", l.Target.Table, err)
	}
	return nil
}

// CheckTableName returns an error if no table can have this name. The error does not quote the
// name.
func (l *Layout) CheckTableName(name string) error {
	lower := LowerASCII(name)
	reserved := l.Traits.Reserved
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
	if checker, ok := l.Dialect.(tableNameChecker); ok {
		return checker.CheckTableName(name)
	}
	return l.Dialect.CheckName(name)
}

// tableNameChecker is a [Dialect] in which the name of a table may include its schema.
type tableNameChecker interface {
	CheckTableName(name string) error
}

// ErrTable adds a table's name to the reason for refusing its records.
func ErrTable(name string, reason error) error {
	return fmt.Errorf("table %s: %w", record.Private(name), reason)
}

// Digest returns a short fingerprint of some names, for locks and marks.
func Digest(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:8])
}

// MaxColumns returns the number of columns at which the sink stops adding columns for fields.
func (l *Layout) MaxColumns() int { return cmp.Or(l.Traits.MaxColumns, byname.MaxColumns) }

// CheckColumnName returns an error if a column for a field cannot have this name.
func (l *Layout) CheckColumnName(name string) error {
	if err := byname.CheckName(name); err != nil {
		return err
	}
	return l.Dialect.CheckName(name)
}
