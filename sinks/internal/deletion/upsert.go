package deletion

// These notes take the place of a statement, for an upsert.
const (
	ReplacedByKey = "New rows replace the existing rows that have the same key. Delete only the rows whose key was wrong, or that the mapping now filters out."
	KeepsAbsent   = `With absent = "keep", a column that the mapping no longer fills keeps its old value.`
)
