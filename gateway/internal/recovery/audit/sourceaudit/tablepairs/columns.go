package tablepairs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
	"forebay/internal/readback"
)

var (
	// passedThrough matches an expression that only reads a field, and readsRow one that may use any.
	passedThrough = regexp.MustCompile(`^row(?:\??\.(\w+)|\["([^"\\]+)"\])$`)
	readsRow      = regexp.MustCompile(`\b(row|value|key)\b`)
)

// binder pairs the columns of a table.
type binder struct {
	*Table
	target         *readback.Target
	source, copied *dbengine.Table
	// comparisons has the pairs of each source column, and copyNames their columns in the copy.
	comparisons map[string][]dbengine.Comparison
	copyNames   map[string][]string
}

// Bind reads the present definitions of both tables, and prepares their comparison.
func (t *Table) Bind(ctx context.Context) (err error) {
	cfg := t.config
	b := &binder{Table: t, comparisons: map[string][]dbengine.Comparison{}, copyNames: map[string][]string{}}
	t.Unverified, t.Notes = nil, nil
	if t.hasPartitionTopics {
		t.Notes = []string{"Both this table and its partitions have topics, and Debezium sends changes to only one of the two. " +
			"Set publish.via.partition.root=true in the connector, and add the partitions to its table.exclude.list."}
	}
	if b.source, err = cfg.Source.Describe(ctx, cfg.Source, t.Name.SQL(cfg.Source)); err != nil {
		return err
	}
	if b.target, err = cfg.Database.Target(ctx, t.CopyName); err != nil {
		return err
	}
	t.Pair = tablediff.Pair{Source: tablediff.Side{DB: cfg.Source, Table: b.source}}
	switch t.IsMissing = !b.target.Exists; {
	case b.source.HidesRows:
		return errors.New("row-level security may hide rows of the source: use a role with BYPASSRLS")
	case b.target.IgnoresDuplicates:
		return errors.New("with ignoreDuplicates, the sink does not apply updates")
	case b.target.MergesTables && t.routes[0].entry.Root == (dbengine.Name{}):
		return errors.New("with mergeTables, the copy may contain the rows of other source tables")
	case t.IsMissing:
		return nil
	}
	if b.copied, err = cfg.Copy.Describe(ctx, cfg.Copy, b.target.SQLName); err != nil {
		return err
	}
	if b.copied.Identity == b.source.Identity {
		return errors.New("--source names the copy itself")
	}
	if b.copied.HidesRows {
		return errors.New("row-level security may hide rows of the copy: give the sink's role BYPASSRLS")
	}
	t.Copy = tablediff.Side{DB: cfg.Copy, Table: b.copied}
	if b.target.SoftDelete != "" {
		t.Copy.Deleted = cfg.Copy.Quote(b.target.SoftDelete)
	}
	if err := b.bindColumns(ctx); err != nil {
		return err
	}
	return b.bindKey(ctx)
}

func (b *binder) bindColumns(ctx context.Context) error {
	var names, omitted []string
	for _, c := range b.source.Columns {
		names = append(names, c.Name)
	}
	for i, name := range names {
		field, err := b.prober.fieldOf(ctx, names, name)
		if err != nil {
			return err
		}
		if isOmitted := b.bindColumn(&b.source.Columns[i], field); isOmitted {
			omitted = append(omitted, name)
		}
		for _, how := range b.comparisons[name] {
			b.Columns = append(b.Columns, name)
			b.Source.Values, b.Copy.Values = append(b.Source.Values, how.Source), append(b.Copy.Values, how.Copy)
		}
	}
	for _, column := range slices.Sorted(maps.Keys(b.target.Expressions)) {
		if expression := b.target.Expressions[column]; readsRow.MatchString(expression) && !passedThrough.MatchString(expression) {
			b.Unverified = append(b.Unverified, fmt.Sprintf("column %s of the copy is computed by an expression", column))
		}
	}
	if len(omitted) > 0 {
		b.Notes = append(b.Notes, "The sink's settings hide, omit, convert or preserve these columns, so they were not compared: "+strings.Join(omitted, ", ")+".")
	}
	b.Source.Hash, b.Copy.Hash = b.Source.DB.RowHash(b.Source.Values), b.Copy.DB.RowHash(b.Copy.Values)
	return nil
}

// bindColumn pairs a source column with the columns that store it. field is its name after the
// transforms, or "" if they hide it.
func (b *binder) bindColumn(c *dbengine.Column, field string) (isOmitted bool) {
	if b.prober.changesInside(c.Name) {
		b.Unverified = append(b.Unverified, fmt.Sprintf("the mapping changes a part of column %s", c.Name))
		return false
	}
	stores := b.storesOf(c.Name, field)
	if len(stores) == 0 && field != "" && !b.target.OmitsFields {
		if c.IsUnpublished { // its values follow from the columns that are compared
			b.Notes = append(b.Notes, fmt.Sprintf("The copy lacks the generated column %s.", c.Name))
			return false
		}
		b.Unverified = append(b.Unverified, fmt.Sprintf("column %s has no column in the copy", c.Name))
		return false
	}
	stores = slices.DeleteFunc(stores, func(name string) bool { return slices.Contains(b.target.Preserved, name) })
	zone := b.config.Mapping.TimeZone
	for _, name := range stores {
		store := b.copied.Column(name)
		if store == nil {
			b.Unverified = append(b.Unverified, fmt.Sprintf("column %s of the copy was dropped during the audit", name))
		} else if how, ok := b.Source.DB.Compare(c, store, zone == "" || zone == "UTC"); ok {
			b.comparisons[c.Name], b.copyNames[c.Name] = append(b.comparisons[c.Name], how), append(b.copyNames[c.Name], name)
		} else {
			b.Unverified = append(b.Unverified, fmt.Sprintf("column %s is %s in the source and %s in the copy", c.Name, c.Declared, store.Declared))
		}
	}
	return len(stores) == 0
}

// storesOf lists the columns of the copy that receive a source column unchanged.
func (b *binder) storesOf(name, field string) (columns []string) {
	if field != "" {
		if column := b.target.ColumnOf(field); column != "" && b.target.Expressions[column] == "" {
			columns = append(columns, column)
		}
	}
	for _, column := range slices.Sorted(maps.Keys(b.target.Expressions)) {
		if read := passedThrough.FindStringSubmatch(b.target.Expressions[column]); read != nil && read[1]+read[2] == name {
			columns = append(columns, column)
		}
	}
	return columns
}

// keyNames prefers the source's primary key, because its index serves the scan.
func (b *binder) keyNames() ([]string, error) {
	var ofEvents, ofSink []string
	for _, r := range b.routes {
		if i := slices.IndexFunc(r.keyNames, func(name string) bool { return b.source.Column(name) == nil }); i >= 0 {
			return nil, fmt.Errorf("the key of its events has the field %s, which is no column of the source table", r.keyNames[i])
		}
		if len(ofEvents) == 0 {
			ofEvents = r.keyNames
		}
	}
	for _, c := range b.source.Columns {
		isKey := func(name string) bool {
			return slices.Contains(b.target.Key, name) || slices.Contains(b.copied.PrimaryKey, name)
		}
		if slices.ContainsFunc(b.copyNames[c.Name], isKey) {
			ofSink = append(ofSink, c.Name)
		}
	}
	for _, names := range [][]string{b.source.PrimaryKey, ofEvents, ofSink} {
		if len(names) > 0 {
			return names, nil
		}
	}
	return nil, errors.New("neither the table nor its events have a key")
}

func (b *binder) bindKey(ctx context.Context) (err error) {
	if b.KeyNames, err = b.keyNames(); err != nil {
		return err
	}
	b.SameOrder, b.KeyIsInEvents, b.KeyNeedsUTC = true, true, false
	var inCopy []string
	for i, name := range b.KeyNames {
		if len(b.comparisons[name]) == 0 || b.comparisons[name][0].Key == nil {
			return fmt.Errorf("the key column %s is hidden, computed or missing in the copy, or has a type that cannot be used as a key", name)
		}
		part := b.comparisons[name][0].Key
		inCopy = append(inCopy, b.copyNames[name][0])
		b.Source.Key, b.Copy.Key = append(b.Source.Key, part.Source), append(b.Copy.Key, part.Copy)
		b.Source.Literals, b.Source.Order = append(b.Source.Literals, part.Literal), append(b.Source.Order, i)
		b.SameOrder = b.SameOrder && part.SameOrder
		b.KeyIsInEvents = b.KeyIsInEvents && part.AsInEvents
		b.KeyNeedsUTC = b.KeyNeedsUTC || part.NeedsUTC
	}
	b.Copy.Literals, b.Copy.Order = b.Source.Literals, indexOrder(inCopy, b.copied.PrimaryKey)
	b.SameOrder = b.SameOrder && slices.Equal(b.Source.Order, b.Copy.Order)
	return errors.Join(rejectNullKeys(ctx, &b.Source, b.KeyNames), rejectNullKeys(ctx, &b.Copy, inCopy))
}

// indexOrder returns the positions of a key's columns, with those of an index first and in its order.
func indexOrder(key, index []string) (order []int) {
	for _, name := range slices.Concat(index, key) {
		if i := slices.Index(key, name); i >= 0 && !slices.Contains(order, i) {
			order = append(order, i)
		}
	}
	return order
}

// rejectNullKeys fails if a row lies outside all ranges of keys.
func rejectNullKeys(ctx context.Context, side *tablediff.Side, key []string) error {
	for _, name := range key {
		if side.Table.Column(name).NotNull {
			continue
		}
		rows, err := side.DB.Query(ctx, "SELECT 1 FROM "+side.Table.From+" WHERE "+side.DB.Quote(name)+" IS NULL LIMIT 1")
		if err != nil {
			return err
		}
		if len(rows) > 0 {
			return fmt.Errorf("a row has NULL in the key column %s", name)
		}
	}
	return nil
}
