package byname

import (
	"fmt"
	"unsafe"

	"forebay/internal/typed"
	"forebay/sinks/mapping"
)

// maxCells is how many values fit into the budget of one record.
const maxCells = mapping.MaxGrowth / int(unsafe.Sizeof(typed.Value{}))

// CheckSize refuses a record whose rows would exceed the memory budget at the full width of their
// table. The mapping has counted only the fields that the rows actually have.
func CheckSize(rows, columns int) error {
	if rows*columns <= maxCells {
		return nil
	}
	return fmt.Errorf("%w: %d rows of %d columns require more than %d MiB: send at most %d items per record",
		mapping.ErrBudget, rows, columns, mapping.MaxGrowth>>20, maxCells/columns)
}
