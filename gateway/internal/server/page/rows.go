package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/api"
)

// matching returns the chosen rows, in a list of their own. Viewers share the given one.
func matching[Row any](rows []Row, chosen func(*Row) bool) []*Row {
	var found []*Row
	for i := range rows {
		if chosen(&rows[i]) {
			found = append(found, &rows[i])
		}
	}
	return found
}

// hasWords reports whether each word of a filter occurs in a text, in any case.
func hasWords(text, filter string) bool {
	text = strings.ToLower(text)
	for word := range strings.FieldsSeq(strings.ToLower(filter)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// orders holds the ways to sort a table, by the name of the column.
type orders[Row any] map[string]func(a, b Row) int

// page sorts the rows as the query says, and returns at most size of them. Equal rows keep their
// order.
func (o orders[Row]) page(rows []*Row, q api.RowQuery, size int) ([]Row, error) {
	if q.Sort != "" {
		column, descending := strings.CutPrefix(q.Sort, "-")
		compare := o[column]
		if compare == nil {
			return nil, fmt.Errorf("%w: sort must be one of %s, optionally prefixed with - for descending order", api.ErrInvalid, strings.Join(slices.Sorted(maps.Keys(o)), ", "))
		}
		slices.SortStableFunc(rows, func(a, b *Row) int {
			if descending {
				return compare(*b, *a)
			}
			return compare(*a, *b)
		})
	}
	rows = rows[min(q.Skip, len(rows)):]
	shown := make([]Row, min(size, len(rows)))
	for i := range shown {
		shown[i] = *rows[i]
	}
	return shown, nil
}
