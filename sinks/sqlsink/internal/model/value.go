package model

import (
	"bytes"

	"forebay/internal/typed"
)

// Convert gives a value the class of its column. It refuses a value that would change its meaning,
// such as a float with decimals for an Int. Servers would round or cut some of these silently.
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
