package iceberg

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/internal/tablename"
)

// ledgerPrefix begins the default name of a ledger. A member's name must not begin with it.
const ledgerPrefix = "forebay_"

func (s *Settings) hasPattern() bool { return strings.Contains(s.Table, "{") }

func (s *Settings) validateNames(report setting.Report) {
	texts, _, err := tablename.Split(s.Table)
	example := strings.Join(texts, "x")
	if err == nil && strings.Contains(example, "}") {
		err = errors.New("a closing } has no matching {")
	}
	if err == nil && s.Table != "" {
		_, err = catalog.ParseName(example)
	}
	if err != nil {
		report("table", "%v", err)
	}
	if s.Ledger == "" {
		return
	}
	switch _, err := catalog.ParseName(s.Ledger); {
	case !s.hasPattern():
		report("ledger", "requires a placeholder such as {topic} in table; a single table stores its own progress")
	case err != nil:
		report("ledger", "%v", err)
	case strings.ContainsAny(s.Ledger, "{}"):
		report("ledger", "must be a single table name without placeholders")
	}
}

// ledgerName returns the name of the ledger. By default, the ledger is in the innermost namespace
// that precedes the pattern's first placeholder.
func (s *Settings) ledgerName() string {
	if s.Ledger != "" {
		return s.Ledger
	}
	namespace := "forebay"
	literal, _, _ := strings.Cut(s.Table, "{")
	if end := strings.LastIndex(literal, "."); end > 0 {
		namespace = literal[:end]
	}
	digest := sha256.Sum256([]byte(s.Table))
	return fmt.Sprintf("%s.%sledger_%x", namespace, ledgerPrefix, digest[:4])
}

// tableName returns the name of a member in the catalog.
func (s *Settings) tableName(name state.MemberName) string {
	table := strings.ReplaceAll(string(name), "/", "_")
	if s.Service() == catalog.S3Tables {
		return strings.ToLower(table)
	}
	return table
}

// forTable returns the settings for one table of a pattern. If location is set, the table's folder
// is below it.
func (s *Settings) forTable(table string) *Settings {
	one := *s
	one.Table = table
	one.Ledger = ""
	if s.Location != "" {
		one.Location = strings.TrimRight(s.Location, "/") + "/" + strings.ReplaceAll(table, ".", "/")
	}
	return &one
}

// router determines the table of each record. It is not safe for concurrent use.
type router struct {
	settings *Settings
	ledger   string
	pattern  *tablename.Pattern
	// last is the most recent valid name.
	last state.MemberName
	// mapper is applied only to the records that do not produce a valid table name.
	mapper sinks.Mapper
	rows   sinks.Rows
	// warnOfMerge may be nil. It is called when a table receives the events of a second source table.
	warnOfMerge func(name state.MemberName, one, other string)
	sources     sourcetable.Collector
}

func (s *Settings) newRouter(mapper sinks.Mapper) (*router, error) {
	pattern, err := tablename.Compile(s.Table, mapper)
	if err != nil {
		return nil, &sinks.SettingError{Key: "table", Err: err}
	}
	pattern.Rewrite = markDots
	rows := sinks.Rows{FillsRest: true, Keyed: s.Upserts(), DeleteOnNil: s.DeleteOnNil, KeyNames: s.Key}
	return &router{settings: s, ledger: s.ledgerName(), pattern: pattern, mapper: mapper, rows: rows}, nil
}

// markDots replaces the dots in a placeholder's value with slashes, so that a record cannot choose
// a namespace that the pattern does not specify.
func markDots(value []byte) error {
	if bytes.ContainsRune(value, '/') {
		return errors.New("the table name would contain a slash; remove it in the table setting, for example with replace()")
	}
	for i, c := range value {
		if c == '.' {
			value[i] = '/'
		}
	}
	return nil
}

// route returns the table of a record, or "" if the record is refused or filtered out. refused and
// err have the same meaning as for [sinks.Apply].
func (r *router) route(ctx context.Context, rec *record.Record) (_ state.MemberName, refused, err error) {
	name, unnamed, err := r.pattern.Fetching(ctx, rec)
	switch {
	case err != nil:
		return "", nil, err
	case errors.Is(unnamed, tablename.ErrTombstone):
		record.NoteLeftOut(ctx, rec)
		return "", nil, nil
	case unnamed == nil:
		unnamed = r.accept(name)
		if unnamed == nil {
			r.noteSource()
			return r.last, nil, nil
		}
	}
	if refused, err = sinks.ApplyAll(ctx, r.mapper, rec, &r.rows); len(r.rows.List) == 0 {
		return "", refused, err
	}
	return "", unnamed, nil
}

func (r *router) noteSource() {
	if r.warnOfMerge != nil && r.sources.Note(string(r.last), r.pattern.SourceBlock()) {
		one, other := r.sources.Of(string(r.last))
		r.warnOfMerge(r.last, one, other)
	}
}

// accept validates a name, and stores it in r.last if it is valid.
func (r *router) accept(name []byte) (refused error) {
	if len(name) > 0 && string(name) == string(r.last) {
		return nil
	}
	table := r.settings.tableName(state.MemberName(name))
	switch parsed, err := catalog.ParseName(table); {
	case !utf8.Valid(name) || bytes.ContainsFunc(name, unicode.IsControl):
		return errors.New("the table name would contain a control character or invalid UTF-8")
	case err != nil:
		return fmt.Errorf("the table name %s has an empty part", record.Private(table))
	case strings.HasPrefix(strings.ToLower(parsed.Table), ledgerPrefix), strings.EqualFold(table, r.ledger):
		return fmt.Errorf("the table name %s is reserved for a ledger", record.Private(table))
	}
	r.last = state.MemberName(name)
	return nil
}
