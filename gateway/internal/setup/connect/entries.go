package connect

import (
	"slices"

	"forebay/gateway/internal/setup/tomldoc"
)

// entries collects the keys of a table.
type entries []tomldoc.Entry

func (e *entries) add(more ...tomldoc.Entry) { *e = append(*e, more...) }

// text skips an empty value.
func (e *entries) text(key, value string) {
	if value != "" {
		e.add(tomldoc.Text(key, value))
	}
}

// list skips an empty list.
func (e *entries) list(key string, values []string) {
	if len(values) > 0 {
		e.add(tomldoc.List(key, values...))
	}
}

// table skips an empty table.
func (e *entries) table(key string, inner entries) {
	if len(inner) > 0 {
		e.add(tomldoc.Inline(key, inner...))
	}
}

// valueOf returns the TOML of a key, or "".
func (e entries) valueOf(key string) string {
	if i := slices.IndexFunc(e, func(entry tomldoc.Entry) bool { return entry.Key == key }); i >= 0 {
		return e[i].Value
	}
	return ""
}
