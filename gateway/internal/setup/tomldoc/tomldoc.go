// Package tomldoc lays out a generated configuration file with its comments, which a TOML encoder would not do.
package tomldoc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"forebay/gateway/internal/setup/dryrun/propose"
)

// Document is a configuration file.
type Document []Table

// Table is left out if it has no entries, unless Always is set. Comment precedes it, and may have several lines.
type Table struct {
	Name    string
	Entries []Entry
	Always  bool
	Comment string
}

// Entry is one key. Its Value is TOML.
type Entry struct{ Key, Value, Comment string }

// Text returns a key with a string.
func Text(key, value string) Entry { return Entry{Key: key, Value: propose.Quote(value)} }

// Literal returns a key whose value is already TOML.
func Literal(key, value string) Entry { return Entry{Key: key, Value: value} }

// Bool returns a key with a boolean.
func Bool(key string, value bool) Entry { return Literal(key, strconv.FormatBool(value)) }

// List returns a key with a list of strings.
func List(key string, values ...string) Entry {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = propose.Quote(value)
	}
	return Literal(key, "["+strings.Join(quoted, ", ")+"]")
}

// Inline returns a key with an inline table.
func Inline(key string, entries ...Entry) Entry {
	if len(entries) == 0 {
		return Literal(key, "{}")
	}
	pairs := make([]string, len(entries))
	for i, e := range entries {
		pairs[i] = e.Key + " = " + e.Value
	}
	return Literal(key, "{ "+strings.Join(pairs, ", ")+" }")
}

var bareKey = regexp.MustCompile(`^[\w-]+$`)

// Key quotes a name that TOML would not accept as one key, such as a name with a dot.
func Key(name string) string {
	if bareKey.MatchString(name) {
		return name
	}
	return propose.Quote(name)
}

// Because adds a comment.
func (e Entry) Because(comment string) Entry {
	e.Comment = comment
	return e
}

// Add appends entries.
func (t *Table) Add(entries ...Entry) { t.Entries = append(t.Entries, entries...) }

// Bytes returns the file.
func (d Document) Bytes() []byte {
	out := []byte("# Run `forebay config show -c FILE` to see this configuration with all other keys and their defaults.\n")
	for _, t := range d {
		if len(t.Entries) > 0 || t.Always {
			out = t.appendTo(append(out, '\n'))
		}
	}
	return out
}

func (t Table) appendTo(out []byte) []byte {
	for line := range strings.Lines(t.Comment) {
		out = fmt.Appendf(out, "# %s\n", strings.TrimSpace(line))
	}
	out = fmt.Appendf(out, "[%s]\n", t.Name)
	width := 0
	for _, e := range t.Entries {
		width = max(width, len(e.Key))
	}
	for _, e := range t.Entries {
		out = fmt.Appendf(out, "%-*s = %s", width, e.Key, e.Value)
		if e.Comment != "" {
			out = append(out, "  # "+e.Comment...)
		}
		out = append(out, '\n')
	}
	return out
}
