package guard

// The names of the functions that the guard inserts. They are not meant to be written in a
// mapping.
const (
	StepName     = "_step"
	InName       = "_in"
	ConcatName   = "_concat"
	ReadName     = "_read"
	ReadTextName = "_readText"
	ScanName     = "_scan"
	ScanTextName = "_scanText"
	NegateName   = "_negate"
	SumName      = "_sum"
	SameName     = "_same"
	FloatsName   = "_floats"
	RangeName    = "_range"
	BetweenName  = "_between"
)

// FindName replaces the name in find(text, part) before compilation. It has the same length as
// "find", so that the positions in error messages remain correct.
const FindName = "_fnd"

// A released mapping may declare a variable with any name that was free in its release. Newer
// functions therefore have a space in their names, which no variable can have.
const (
	// PartName is the function that marks its argument as the record's key or value.
	PartName = "record part"
	// TypeName is the function that replaces the builtin type.
	TypeName = "type of"
)

// IntName returns the name of the function that applies an arithmetic operator to two integers.
func IntName(op string) string { return "_int" + op }

// AnyName returns the name of the function that applies an arithmetic operator to any two values.
func AnyName(op string) string { return "_any" + op }

// Allowed reports whether a builtin of expr may be used. Each listed builtin is deterministic on
// every machine, and its arguments bound its time and memory. A builtin that a later version of
// expr adds is rejected until it is listed here.
func Allowed(name string) bool {
	switch name {
	case "all", "none", "any", "one", "filter", "map", "find", "findIndex", "findLast", "findLastIndex", "count", "sum", "reduce",
		"len", "type", "ceil", "floor", "round",
		"trim", "trimPrefix", "trimSuffix", "indexOf", "lastIndexOf", "hasPrefix", "hasSuffix",
		"first", "last", "get", "take", "reverse", "concat", "sort",
		"bitand", "bitor", "bitxor", "bitnand", "bitshr", "bitushr", "bitnot":
		return true
	}
	return false
}

// refusal explains why a builtin of expr is rejected, and what to use instead.
func refusal(name string) string {
	switch name {
	case "now":
		return "now() is not available, because its result would differ between delivery attempts; use timestamp"
	case "date", "duration", "timezone":
		return name + "() is not available, because it depends on the machine's time zone database; use parseTime(text) and formatTime(ms), which default to UTC"
	case "fromJSON":
		return "fromJSON() is not available, because it converts integers to floats; use json(text)"
	}
	return name + "() is not available in mappings"
}
