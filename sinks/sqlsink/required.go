package sqlsink

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// refusedNull reports whether a database's error message mentions both NULL and the column.
func refusedNull(reason, column string) bool {
	namesColumn := strings.Contains(reason, `"`+column+`"`) ||
		strings.Contains(reason, "'"+column+"'") || strings.HasSuffix(reason, "."+column)
	return namesColumn && strings.Contains(LowerASCII(reason), "null")
}

// checkRequiredColumns examines a refused row. It returns an error, which ends the attempt, if the
// row lacks a value for a NOT NULL column that no record could supply.
func (p *pass) checkRequiredColumns(row *Row) error {
	t := sqlmodel.InfoOf(row).Table
	if t == nil { // the database has not seen the row
		return nil
	}
	for i := range t.Stored.Columns {
		stored := &t.Stored.Columns[i]
		if !sqlmodel.IsRequired(stored) || !refusedNull(row.Refused.Error(), stored.Name) {
			continue
		}
		at := slices.IndexFunc(t.Columns, func(c Column) bool { return sqlmodel.StoredOf(&c) == stored })
		if at < 0 && !p.isolatesTables() {
			return fmt.Errorf("column %q of table %q is NOT NULL, but nothing provides a value for it. "+
				"The sink is blocked until you give the column a default or add it to mapping.columns", stored.Name, t.Name)
		}
		isOfField := at >= 0 && p.layout.HasFields && sqlmodel.BindingOf(&t.Columns[at]).Cell == 0
		if isOfField && !t.Columns[at].KeepsAbsent {
			p.fillers[t].NoteMissed(at)
		}
	}
	return nil
}

// maxGiven limits the number of columns in a givenFields.
const maxGiven = 10_000

// givenFields remembers the NOT NULL columns whose field has appeared in at least one record. It is
// safe for concurrent use.
type givenFields struct {
	mu sync.Mutex
	// columns is keyed by the names of the table and the column.
	columns map[[2]string]bool
}

// check returns an error if rows were refused because they lack a field that no record has
// contained since the sink was created. In that case the table was changed before the producers
// were, so the records are not at fault.
func (g *givenFields) check(f *planning.Filler) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := f.Table()
	for i, c := range t.Columns {
		switch id := [2]string{t.Name, c.Name}; {
		case f.WasGiven(i) && sqlmodel.IsRequired(sqlmodel.StoredOf(&c)) && len(g.columns) < maxGiven:
			g.columns[id] = true
		case f.WasMissed(i) && !f.WasGiven(i) && !g.columns[id]:
			return fmt.Errorf("column %q of table %q is NOT NULL, but no record in the batch has such a field. The sink is blocked: "+
				"give the column a default or, to refuse such records instead, add { name = %[1]q } to mapping.columns", c.Name, t.Name)
		}
	}
	return nil
}
