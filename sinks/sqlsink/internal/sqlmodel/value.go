package sqlmodel

import (
	"bytes"

	"forebay/internal/typed"
)

// Convert converts a value in place to the class of its column. It rejects a value whose meaning
// would change, such as a float with a fraction for an Int column, because servers would silently
// round or truncate some of those values.
func Convert(c *Column, v *typed.Value) error {
	if err := typed.Convert(&c.Type, &c.Rules, v); err != nil {
		return c.Refuse(err)
	}
	return nil
}

// IsUUID reports whether a text is a UUID, which may be in braces.
func IsUUID(text []byte) bool {
	_, ok := typed.ParseUUID(bytes.Trim(text, "{}"))
	return ok
}
