package bykey

import (
	"fmt"
	"strconv"
	"strings"
)

// Overflow names the column of a numeric overflow that a database has reported, or the candidates
// if the column cannot be determined. It returns reported if there are none.
func Overflow(columns []string, reported error) error {
	if len(columns) == 0 {
		return reported
	}
	quoted := make([]string, len(columns))
	for i, name := range columns {
		quoted[i] = strconv.Quote(name)
	}
	return fmt.Errorf("numeric overflow in column %s: %w", strings.Join(quoted, " or "), reported)
}
