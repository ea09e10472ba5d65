package clickhouse

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/bulk"
)

// givenField is an extra field in the rows of a trial. It lists the indexes of the columns with a
// DEFAULT that the row fills, because the table function input() does not apply defaults.
const givenField = "_forebay_given"

// defaultSQL returns the expression for the value that a column gets if nothing fills it.
func (c *resultRow) defaultSQL() string {
	if c.Expression == "" {
		return "defaultValueOfTypeName(" + quote(c.Type, "'") + ")"
	}
	return c.cast(c.Expression)
}

func (c *resultRow) cast(expression string) string {
	return "CAST((" + expression + "), " + quote(c.Type, "'") + ")"
}

// selectInput returns a query for the rows of a request, as the table would hold them.
func selectInput(columns []resultRow) string {
	structure := []string{givenField + " Array(UInt32)"}
	var list []string
	for i, c := range columns {
		name := quote(c.Name, "`")
		if c.isComputed() {
			list = append(list, c.defaultSQL()+" AS "+name)
			continue
		}
		structure = append(structure, name+" "+c.Type)
		if c.hasDefault() {
			value := fmt.Sprintf("if(has(%s, %d), %s, %s)", givenField, i, name, c.defaultSQL())
			list = append(list, c.cast(value)+" AS "+name)
		} else {
			list = append(list, name)
		}
	}
	return "SELECT " + strings.Join(list, ", ") + " FROM input(" + quote(strings.Join(structure, ", "), "'") + ")"
}

// selectConverted returns a query for the results of a view, as its target would hold them.
func selectConverted(query string, results, target []resultRow) string {
	var list []string
	for _, c := range target {
		name, value := quote(c.Name, "`"), c.defaultSQL()
		if slices.ContainsFunc(results, func(r resultRow) bool { return r.Name == c.Name }) {
			value = c.cast(name)
		}
		list = append(list, value+" AS "+name)
	}
	return "SELECT " + strings.Join(list, ", ") + " FROM (" + query + ")"
}

// trialStatement returns a statement that computes everything that a table would compute for some
// rows, but stores nothing. The rows of the request must follow the statement. table may be nil.
func trialStatement(rows string, columns []resultRow, table *definition) string {
	var expressions []string
	for _, c := range columns {
		if c.isStored() {
			expressions = append(expressions, quote(c.Name, "`"))
		}
	}
	if table != nil {
		expressions = append(expressions, table.rowExpressions()...)
	}
	result := "max(ignore(" + strings.Join(expressions, ", ") + "))"
	if table != nil && table.PartitionKey != "" {
		const limit = "getSetting('max_partitions_per_insert_block')"
		result += fmt.Sprintf(" + throwIf(%s > 0 AND uniqExact(tuple(0, %s)) > %[1]s, 'too many partitions')", limit, table.PartitionKey)
	}
	return "INSERT INTO FUNCTION null('x UInt16') SELECT " + result + " FROM (" + rows + ") FORMAT JSONEachRow\n"
}

var (
	constraintItem = regexp.MustCompile(`^CONSTRAINT (` + namePattern + `) CHECK (.*)`)
	indexItem      = regexp.MustCompile(`^INDEX ` + namePattern + ` (.*) TYPE `)
)

// rowExpressions lists the table's sorting key, constraints and indexes.
func (d *definition) rowExpressions() (expressions []string) {
	if d.SortingKey != "" {
		for _, part := range splitArguments(d.SortingKey) {
			expressions = append(expressions, strings.TrimSuffix(part, " DESC"))
		}
	}
	for _, item := range firstList(d.Create) {
		if parts := constraintItem.FindStringSubmatch(item); parts != nil {
			message := quote("the constraint "+parts[1]+" is violated", "'")
			expressions = append(expressions, "throwIf(NOT ifNull("+parts[2]+", 0), "+message+")")
		} else if parts := indexItem.FindStringSubmatch(item); parts != nil {
			expressions = append(expressions, parts[1])
		}
	}
	return expressions
}

// markGiven adds givenField to the lines of an INSERT, if the table has defaults.
func markGiven(p *bulk.Piece, columns []resultRow) ([]byte, error) {
	defaulted := map[string]int{}
	for i, c := range columns {
		if c.hasDefault() {
			defaulted[c.Name] = i
		}
	}
	if len(defaulted) == 0 {
		return p.Body(), nil
	}
	var d digester
	marked := make([]byte, 0, len(p.Body()))
	for n := range p.Len() {
		line := p.Record(n)
		fields, err := d.split(line)
		if err != nil {
			return nil, bulk.Judged(bulk.Rejected, fmt.Errorf("parsing the row for a dry run: %w", err))
		}
		marked = append(marked, bytes.TrimSuffix(line, []byte("}\n"))...)
		marked = append(separate(marked), `"`+givenField+`":[`...)
		for i := range fields {
			if at, found := defaulted[string(d.nameOf(&fields[i]))]; found {
				marked = strconv.AppendInt(separate(marked), int64(at), 10)
			}
		}
		marked = append(marked, "]}\n"...)
	}
	return marked, nil
}
