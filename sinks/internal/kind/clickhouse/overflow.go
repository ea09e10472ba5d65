package clickhouse

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// formula is a column that the server computes, with the names that it reads.
type formula struct {
	column string
	reads  []string
}

func tableFormulas(columns []resultRow) (formulas []formula) {
	for _, c := range columns {
		if c.Expression != "" {
			formulas = append(formulas, formula{c.Name, identifiers(c.Expression)})
		}
	}
	return formulas
}

func viewFormulas(query string, results []resultRow) (formulas []formula) {
	aliases := lineageOf(query)
	for _, c := range results {
		formulas = append(formulas, formula{c.Name, aliases.reads(c.Name)})
	}
	return formulas
}

// judgeRows is judge for a statement that computes columns. The server's error for an overflow
// names only the function and its arguments, so judgeRows adds the columns that can be the cause.
func judgeRows(err error, formulas []formula) error {
	code, text := exceptionOf(err)
	if code != decimalOverflow {
		return judge(err)
	}
	_, call, _ := strings.Cut(text, "while executing 'FUNCTION ")
	isArgument := func(name string) bool {
		return regexp.MustCompile("(\\(|, |\\.)`?" + regexp.QuoteMeta(strings.ToValidUTF8(name, "?")) + "`?( ::|,|\\))").MatchString(call)
	}
	var suspects []string
	for _, f := range formulas {
		if isArgument(f.column) || slices.ContainsFunc(f.reads, isArgument) {
			suspects = append(suspects, f.column)
		}
	}
	if len(suspects) == 0 {
		return judge(err)
	}
	return fmt.Errorf("numeric overflow in column %s: %w", quoteAll(suspects, " or "), judge(err))
}
