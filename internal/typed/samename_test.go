package typed

import (
	"bytes"
	"testing"
)

func TestSameNameNoticesEveryByte(t *testing.T) {
	for length := range 20 {
		name := bytes.Repeat([]byte("a"), length)
		if !SameName(name, bytes.Clone(name)) || SameName(name, append(bytes.Clone(name), 'a')) {
			t.Errorf("a name of %d bytes differs from itself, or equals a longer one", length)
		}
		for i := range name {
			other := bytes.Clone(name)
			if other[i] = 'b'; SameName(name, other) {
				t.Errorf("%s equals %s", name, other)
			}
		}
	}
}
