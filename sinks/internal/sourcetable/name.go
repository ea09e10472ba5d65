package sourcetable

// NameOf returns the name that a [Collector] uses for the table of a source block, or "".
func NameOf(block []byte) string { return parse(block).name }
