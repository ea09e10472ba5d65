package typed

// The kinds of a Shape that has parts.
const (
	KindStruct = "struct"
	KindList   = "list"
	KindMap    = "map"
)

// The values of [NarrowOf], besides the kind of a decimal.
const (
	NarrowFloat = "float32"
	NarrowClock = "clock_millis"
)

// Shape is what a schema says about a value, at every depth.
type Shape struct {
	// Name is that of a struct's member.
	Name string
	// Aliases are the member's names in other versions of the schema. No member of this version has
	// one of them as its name.
	Aliases []string
	// Kind is that of a column, unless there are parts.
	Kind string
	// Places is the number of digits after the second that a time has in Avro, or 0 if it is unknown.
	Places int
	// Closed is true if a value can have no members but those of the schema, at any depth.
	Closed bool
	// Parts are the members of a struct, the element of a list, or the key and the value of a map.
	Parts []Shape

	narrow, countedTime string
}

// NarrowOf returns the schema's type of a scalar if its Kind does not have that size. Only Avro files use it.
func NarrowOf(s *Shape) *string { return &s.narrow }

// CountedTimeOf returns the kind of time that an integer represents, if the mapping leaves that time undecoded.
func CountedTimeOf(s *Shape) *string { return &s.countedTime }
