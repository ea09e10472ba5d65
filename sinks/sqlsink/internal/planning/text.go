package planning

import (
	"net/netip"
	"strings"
	"uuid"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// AcceptsText reports whether a column stores a text, or whether addColumns widens it for a schema
// that declares text.
func AcceptsText(l *sqlmodel.Layout, c *sqlmodel.Column, text string) bool {
	if Fit(l, c, new(typed.OfText(text))) == nil && (!l.Traits.Server || serverMayParse(c, text)) {
		return true
	}
	_, canWiden := widerColumn(l, c, colkind.String.Name())
	return canWiden && l.Target.AddColumns && l.Unwraps && sqlmodel.TakesAnyType(c)
}

// serverMayParse covers common types that [Fit] leaves to the server.
func serverMayParse(c *sqlmodel.Column, text string) bool {
	switch c.StoredType().Base {
	case "uuid":
		_, err := uuid.Parse(text)
		return err == nil
	case "inet", "cidr", "inet4", "inet6":
		address, _, _ := strings.Cut(text, "/")
		_, err := netip.ParseAddr(address)
		return err == nil
	}
	return true
}
