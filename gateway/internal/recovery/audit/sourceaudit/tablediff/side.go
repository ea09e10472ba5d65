// Package tablediff finds the keys whose rows differ between a source table and its copy.
//
// It reads the two tables at slightly different moments, so a key that it reports is only a suspect.
// Each statement reads a bounded number of rows, and no transaction or cursor outlasts a statement.
package tablediff

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
)

// keysPerLookup bounds the keys in one statement.
const keysPerLookup = 500

// Key has the texts of a key's parts. The zero value is no key.
type Key string

// partPrefix precedes each part of a [Key]. It never occurs in UTF-8.
const partPrefix = "\xff"

// KeyOf returns the key with these parts.
func KeyOf(parts []string) Key { return Key(partPrefix + strings.Join(parts, partPrefix)) }

// Parts undoes [KeyOf].
func (k Key) Parts() []string { return strings.Split(string(k), partPrefix)[1:] }

// State is what a table has under one key: the hash of the row, or "" if there is none. If the key is
// not unique, it is the sorted hashes of all rows, separated by commas.
type State string

// IsRepeated reports whether the key has several rows.
func (s State) IsRepeated() bool { return strings.Contains(string(s), ",") }

func (s State) with(hash string) State {
	if s == "" {
		return State(hash)
	}
	hashes := append(strings.Split(string(s), ","), hash)
	slices.Sort(hashes)
	return State(strings.Join(hashes, ","))
}

// Side is a table in one of the two databases.
type Side struct {
	DB    *dbengine.DB
	Table *dbengine.Table
	// Key has the same parts on both sides, and Literals has [dbengine.KeyPart.Literal] for each.
	Key      []dbengine.KeyColumn
	Literals []func(string) string
	// Order lists the indexes of the key's parts in the order of the table's index.
	Order []int
	// Values has the comparable form of each column, including the key, and Hash is their hash.
	Values []string
	Hash   string
	// Deleted is the quoted column that marks the rows to ignore, or "".
	Deleted string
}

// span is the keys above after, up to and including upTo. A zero key leaves that end open.
type span struct{ after, upTo Key }

func (s *Side) list(of func(dbengine.KeyColumn) string) string {
	items := make([]string, len(s.Key))
	for i, column := range s.Key {
		items[i] = of(column)
	}
	return strings.Join(items, ", ")
}

func (s *Side) columns() string { return s.list(func(c dbengine.KeyColumn) string { return c.Column }) }

func (s *Side) texts() string { return s.list(func(c dbengine.KeyColumn) string { return c.Text }) }

func (s *Side) sorted() (columns []string) {
	for _, i := range s.Order {
		columns = append(columns, s.Key[i].Sort)
	}
	return columns
}

func (s *Side) within(keys span) string {
	beyond := func(operator string, key Key) string {
		if key == "" {
			return "TRUE"
		}
		var literals []string
		parts := key.Parts()
		for _, i := range s.Order {
			literals = append(literals, s.Literals[i](parts[i]))
		}
		return s.DB.Beyond(s.sorted(), operator, literals)
	}
	return beyond(">", keys.after) + " AND " + beyond("<=", keys.upTo)
}

// Among returns the condition that selects some keys. A collation may make it select further keys.
func (s *Side) Among(keys []Key) string {
	tuple := func(items string) string {
		if len(s.Key) == 1 {
			return items
		}
		return "(" + items + ")"
	}
	tuples := make([]string, len(keys))
	for n, key := range keys {
		parts := key.Parts()
		for i := range parts {
			parts[i] = s.Literals[i](parts[i])
		}
		tuples[n] = tuple(strings.Join(parts, ", "))
	}
	return tuple(s.columns()) + " IN (" + strings.Join(tuples, ", ") + ")"
}

func (s *Side) rowsWhere(condition string) string {
	if s.Deleted != "" {
		condition += " AND " + s.Deleted + " IS NOT TRUE"
	}
	return " FROM " + s.Table.From + " WHERE " + condition
}

// nthKey returns the key of the nth row of a span, or zero if the span has fewer rows. Rows that are
// marked as deleted count, because they cost time.
func (s *Side) nthKey(ctx context.Context, keys span, n int) (Key, error) {
	rows, err := s.DB.Query(ctx, fmt.Sprintf("SELECT %s FROM (SELECT %s FROM %s WHERE %s ORDER BY %s LIMIT 1 OFFSET %d) AS nth",
		s.texts(), s.columns(), s.Table.From, s.within(keys), strings.Join(s.sorted(), ", "), n-1))
	if len(rows) == 0 {
		return "", err
	}
	return KeyOf(rows[0]), nil
}

// digest summarizes a set of rows, regardless of their order.
type digest struct {
	rows int
	sum  string
}

func (s *Side) digest(ctx context.Context, keys span) (digest, error) {
	rows, err := s.DB.Query(ctx, "SELECT COUNT(*), SUM("+s.Hash+")"+s.rowsWhere(s.within(keys)))
	if err != nil {
		return digest{}, err
	}
	count, err := strconv.Atoi(rows[0][0])
	return digest{rows: count, sum: rows[0][1]}, err
}

// columnDigests summarizes each of the values in some rows.
func (s *Side) columnDigests(ctx context.Context, keys []Key) ([]string, error) {
	var sums, ofKey []string
	for _, column := range s.Key {
		ofKey = append(ofKey, column.Text)
	}
	for _, value := range s.Values {
		sums = append(sums, "SUM("+s.DB.RowHash(slices.Concat(ofKey, []string{value}))+")")
	}
	rows, err := s.DB.Query(ctx, "SELECT "+strings.Join(sums, ", ")+s.rowsWhere(s.Among(keys)))
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// read adds the rows that meet a condition to states, and returns their keys in the server's order.
func (s *Side) read(ctx context.Context, condition string, states map[Key]State) (keys []Key, err error) {
	began := time.Now()
	rows, err := s.DB.Query(ctx, "SELECT "+s.Hash+", "+s.texts()+s.rowsWhere(condition))
	if err != nil {
		return nil, err
	}
	found := make(map[Key]bool, len(rows))
	for _, row := range rows {
		key := KeyOf(row[1:])
		if !found[key] { // an earlier statement may have returned the row, if a collation merges keys
			found[key], states[key], keys = true, "", append(keys, key)
		}
		states[key] = states[key].with(row[0])
	}
	return keys, s.DB.Pace(ctx, began, len(rows))
}

// LookUp returns the present states of some keys. It may return further keys.
func (s *Side) LookUp(ctx context.Context, keys []Key) (map[Key]State, error) {
	states := make(map[Key]State, len(keys))
	for some := range slices.Chunk(keys, keysPerLookup) {
		if _, err := s.read(ctx, s.Among(some), states); err != nil {
			return nil, err
		}
	}
	return states, nil
}
