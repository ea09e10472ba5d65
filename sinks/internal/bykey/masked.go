package bykey

import "fmt"

// MaskedKey refuses a row whose key has a value of mapping.mask.
func MaskedKey(column string) error {
	return fmt.Errorf("column %q is part of the key, and mapping.mask gives it the same value in every row, so rows would merge: "+
		"list the field in mapping.hash instead", column)
}
