package crosstest

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Content is everything in a destination.
type Content struct {
	Rows []Row
	// Raw has whatever else could reveal a hidden value, such as whole files and the sink's own tables.
	Raw [][]byte
}

// Row has a cell for each column.
type Row map[string]Cell

// Form says which fields of a Cell are set.
type Form uint8

// The forms of a cell.
const (
	Null Form = iota
	Scalar
	List
	Object
)

// Cell is a stored value, or a part of one.
type Cell struct {
	Form Form
	// Text has bytes as they are, and any other scalar in a usual spelling. It may be a JSON document.
	Text     string
	Elements []Cell
	// Members has those of a struct or a map.
	Members map[string]Cell

	// isJSON is true for a part of a document, and isQuoted for a string there.
	isJSON, isQuoted bool
}

// Text returns the cell of a scalar.
func Text(spelled string) Cell { return Cell{Form: Scalar, Text: spelled} }

// asDocument parses a cell's text as JSON. It returns the cell itself if the text is none.
func (c Cell) asDocument() Cell {
	var parsed Cell
	if json.Unmarshal([]byte(c.Text), &parsed) != nil {
		return c
	}
	return parsed
}

// UnmarshalJSON keeps the digits of numbers.
func (c *Cell) UnmarshalJSON(doc []byte) error {
	c.isJSON = true
	switch doc[0] {
	case 'n':
		return nil
	case '[':
		c.Form = List
		return json.Unmarshal(doc, &c.Elements)
	case '{':
		c.Form = Object
		return json.Unmarshal(doc, &c.Members)
	case '"':
		c.Form, c.isQuoted = Scalar, true
		return json.Unmarshal(doc, &c.Text)
	}
	c.Form, c.Text = Scalar, string(doc)
	return nil
}

func (c Cell) appendTexts(dst []byte) []byte {
	dst = append(append(dst, c.Text...), 0)
	for _, element := range c.Elements {
		dst = element.appendTexts(dst)
	}
	for name, member := range c.Members {
		dst = member.appendTexts(append(append(dst, name...), 0))
	}
	return dst
}

func (c Cell) String() string {
	switch {
	case c.Form == Null:
		return "null"
	case c.Form == List:
		return fmt.Sprint(c.Elements)
	case c.Form == Object:
		return strings.TrimPrefix(fmt.Sprint(c.Members), "map")
	case c.isJSON && !c.isQuoted:
		return c.Text
	}
	return fmt.Sprintf("%q", c.Text)
}
