package clickhouse

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/typed"
)

// origins maps each column of a table or a view that can have the values of a widened column to
// the widened columns of the sink's table from which it is computed.
type origins map[string][]string

// widenedColumns returns the columns that addColumns has created and that have one of the widest
// types. The server does not record whether a column was widened or was created that way.
func widenedColumns(columns []resultRow) origins {
	widened := origins{}
	for _, c := range columns {
		isWidest := c.Type == nullable(wideDecimal) || c.Type == "Array("+nullable(wideDecimal)+")" || c.Type == nullable(momentType)
		if isWidest && c.createdFor() != "" {
			widened[c.Name] = []string{c.Name}
		}
	}
	return widened
}

// of returns the origins of some names, sorted and without repeats.
func (o origins) of(names []string) (all []string) {
	for _, name := range names {
		all = append(all, o[name]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (o origins) all() []string { return o.of(slices.Collect(maps.Keys(o))) }

var selectsByPattern = regexp.MustCompile(`(SELECT |DISTINCT |, |\.)\*|COLUMNS\(`)

// readBy returns the origins of the columns that a query can read.
func (o origins) readBy(query string) []string {
	if selectsByPattern.MatchString(query) {
		return o.all()
	}
	var names []string
	for _, word := range token.FindAllString(query, -1) {
		names = append(names, unquote(word))
	}
	return o.of(names)
}

var fractionalType = regexp.MustCompile(`Decimal|Float|DateTime`)

// through returns the origins of a query's result columns.
func (o origins) through(query string, results []resultRow) origins {
	aliases, derived := lineageOf(query), origins{}
	for _, c := range results {
		from := o.of(aliases.reads(c.Name))
		if from == nil && strings.Contains(c.Type, "Decimal(76,") { // as in the second part of a UNION
			from = o.readBy(query)
		}
		if from != nil && fractionalType.MatchString(c.Type) {
			derived[c.Name] = from
		}
	}
	return derived
}

// truncates reports whether the server silently drops decimal places or the time of day when it
// converts a value of the type from to k. A float is deliberately approximate, so it does not
// count.
func (k *kind) truncates(from *kind) bool {
	if len(k.parts) > 0 && len(k.parts) == len(from.parts) {
		for i, part := range k.parts {
			if part.truncates(from.parts[i]) {
				return true
			}
		}
		return false
	}
	isWhole := k.Class == typed.Int || k.form == wide
	switch {
	case from.form == moment:
		return k.form == date
	case from.Class == typed.Float:
		return isWhole
	case from.Class == typed.Decimal:
		return (isWhole || k.Class == typed.Decimal) && k.Places < from.Places
	}
	return false
}

// widenedType returns the type that a stored column needs for the values of another type. It keeps
// the stored column's aggregate function, and whether the column is Nullable.
func widenedType(stored, values string) string {
	if strings.HasPrefix(stored, "SimpleAggregateFunction(") {
		arguments := firstList(stored)
		last := len(arguments) - 1
		arguments[last] = widenedType(arguments[last], values)
		return "SimpleAggregateFunction(" + strings.Join(arguments, ", ") + ")"
	}
	k := parseKind(values)
	switch {
	case len(k.parts) > 0:
		return values
	case parseKind(stored).nullable:
		return nullable(k.SQL)
	}
	return k.SQL
}
