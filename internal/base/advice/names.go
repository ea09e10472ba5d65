package advice

import (
	"fmt"
	"strings"
)

// mostNames bounds a list within a sentence.
const mostNames = 5

// Names lists those whom one error concerns, as in "sinks a, b and c". It counts all but the first
// few. There must be at least one name.
func Names(noun string, names []string) string {
	last := len(names) - 1
	switch {
	case last == 0:
		return noun + " " + names[0]
	case last >= mostNames:
		return fmt.Sprintf("%ss %s and %d more", noun, strings.Join(names[:mostNames-1], ", "), len(names)-mostNames+1)
	}
	return fmt.Sprintf("%ss %s and %s", noun, strings.Join(names[:last], ", "), names[last])
}
