package format

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/parquet"
)

// drift finds the columns whose types differ between files. It knows only the batches since the sink
// was built, and never affects a file. It is safe for concurrent use.
type drift struct {
	mu sync.Mutex
	// all is the union of the batches so far, and conflicts has its number of types for each column
	// with a conflict. Both start again when the union has grown too large.
	all       parquet.Union
	conflicts map[string]int
	// previous has the columns of the last batch.
	previous *parquet.Union
}

// add returns the conflicts to which a batch contributes. It leaves out those that only earlier batches
// had, so that their notices can end. Nobody may change columns later.
func (d *drift) add(columns *parquet.Union) (fresh []parquet.Conflict) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.previous == nil || d.all.Size() > 2*maxBatchColumns {
		d.all, d.conflicts, d.previous = parquet.Union{}, map[string]int{}, columns
	}
	previous := d.previous
	d.previous = columns
	d.all.Merge(columns)
	conflicts := d.all.Conflicts()
	if len(conflicts) == 0 {
		return nil
	}
	var lastTwo parquet.Union
	lastTwo.Merge(previous)
	lastTwo.Merge(columns)
	recent := lastTwo.Conflicts()
	for _, c := range conflicts {
		isRecent := slices.ContainsFunc(recent, func(other parquet.Conflict) bool { return other.Name == c.Name })
		if isRecent || len(c.Types) > d.conflicts[c.Name] {
			fresh = append(fresh, c)
		}
		d.conflicts[c.Name] = len(c.Types)
	}
	return fresh
}

func (f *Format) reportConflicts(conflicts []parquet.Conflict) {
	for _, c := range conflicts {
		f.notices.Raise(notice.Lasting{Basis: f.typeBasis(c.Name), Until: time.Now().Add(wrongFilesAge), Notice: notice.Notice{
			Code: notice.MixedTypes, Subject: notice.Subject{Field: c.Name},
			Message: fmt.Sprintf("column %s has received values of different types (%s), so readers may fail to combine the Parquet files",
				notice.Names, strings.Join(c.Types, ", ")),
			Next: "Set a single type for the column in types, or rename the field",
		}})
	}
}
