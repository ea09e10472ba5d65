package format

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"forebay/internal/record"
	"forebay/sinks/parquet"
)

// maxNamed bounds the columns that the notices name.
const maxNamed = 8

// drift notices columns that readers may fail on or misread. It knows only the batches since the sink
// was built, and never affects a file. It is safe for concurrent use.
type drift struct {
	mu sync.Mutex
	// all is the union of the batches so far. It starts again when it has grown too large.
	all        parquet.Union
	conflicts  []parquet.Conflict
	schemaless []string
}

func (d *drift) noteBatch(columns *parquet.Union) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all.Size() > 2*maxBatchColumns {
		d.all = parquet.Union{}
	}
	d.all.Merge(columns)
	for _, conflict := range d.all.Conflicts() {
		if i := slices.IndexFunc(d.conflicts, func(c parquet.Conflict) bool { return c.Name == conflict.Name }); i >= 0 {
			d.conflicts[i] = conflict
		} else if len(d.conflicts) < maxNamed {
			d.conflicts = append(d.conflicts, conflict)
		}
	}
}

// noteSchemaless notes a column for a field of a change event that has no schema.
func (d *drift) noteSchemaless(column string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.schemaless) < maxNamed && !slices.Contains(d.schemaless, column) {
		d.schemaless = append(d.schemaless, column)
	}
}

func (d *drift) notices() (notices []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.conflicts {
		notices = append(notices, fmt.Sprintf("column %s has received values of different types (%s), so readers may fail to combine the Parquet files: "+
			"set a single type for the column in types, or rename the field", quoteNames(c.Name), strings.Join(c.Types, ", ")))
	}
	if len(d.schemaless) > 0 {
		notices = append(notices, fmt.Sprintf("change events without a schema are stored as JSON, with decimals as base64 and times as plain numbers, in columns such as %s: "+
			"enable value.converter.schemas.enable and key.converter.schemas.enable in the connector, or declare the column types in types",
			quoteNames(slices.Sorted(slices.Values(d.schemaless))...)))
	}
	return notices
}

func quoteNames(names ...string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, fmt.Sprintf("%.64q", name))
	}
	return record.Private(strings.Join(quoted, ", "))
}
