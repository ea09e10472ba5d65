// Package provenance lets a mapping tell a sink where the fields of a row came from, so that the sink
// can store them with the types and bytes of the original record. It adds no exported name to the
// packages that pass this information on.
package provenance

import "forebay/internal/typed"

// Record describes the record that a mapping has mapped last. It is valid as long as the rows.
type Record struct {
	// Type is the full name of the schema of the record's fields, or "".
	Type string
	// Avro is nil unless the record has a single row, whose fields were decoded from Payload.
	Avro    *Avro
	Payload string
	// Fields lists the fields that the schema gives a row, in their order. Nobody changes the list.
	Fields []Field
}

// Avro is the schema with which a record was written.
type Avro struct {
	// Text defines every type that it uses.
	Text string
	// IsUnion is true if a payload begins with the index of its record type.
	IsUnion bool
}

// Change says what a mapping's transforms do to a value.
type Change uint8

// The changes. A new name is not a change of the value.
const (
	Untouched Change = iota
	// Replaced means that the value is masked or hashed.
	Replaced
	// Rewritten means that the value is converted, or that a rule may apply to something within it.
	Rewritten
)

// Field is a field of a schema, or a member of one, as the transforms leave it.
type Field struct {
	// Schema has the name and the type after the transforms.
	Schema *typed.Schema
	// Path has the original name, after the names of the structs that were flattened around it.
	Path   []string
	Change Change
	// Members are those that a Rewritten struct keeps. For a list, they belong to its elements.
	Members []Field
}

// Holder is embedded in a type of another package under an unexported name.
type Holder[T any] struct{ held *T }

// Hold returns a Holder of v.
func Hold[T any](v *T) Holder[T] { return Holder[T]{v} }

func (h *Holder[T]) holder() *Holder[T] { return h }

// Owner is a pointer to a type that embeds a Holder.
type Owner[T any] interface{ holder() *Holder[T] }

// Of returns what an owner holds, or nil.
func Of[T any](owner Owner[T]) *T { return owner.holder().held }

// Ask makes a mapping.Program describe each record that it maps. The Program then also gives each row
// all fields of its schema, in the schema's order. Its clones do neither.
func Ask(program Owner[Record], into *Record) { *program.holder() = Hold(into) }
