package scaffold

import (
	"fmt"
	"regexp"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/dryrun/propose"
)

// document is a configuration with its comments, which an encoder of TOML would not lay out.
type document []table

// table is left out if it has no entries, unless always is set.
type table struct {
	name    string
	entries []entry
	always  bool
}

// entry is one key. Its value is TOML.
type entry struct{ key, value, comment string }

func text(key, value string) entry { return entry{key: key, value: propose.Quote(value)} }

func literal(key, value string) entry { return entry{key: key, value: value} }

func list(key string, values ...string) entry {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = propose.Quote(value)
	}
	return literal(key, "["+strings.Join(quoted, ", ")+"]")
}

// inline makes an inline table.
func inline(key string, entries ...entry) entry {
	if len(entries) == 0 {
		return literal(key, "{}")
	}
	pairs := make([]string, len(entries))
	for i, e := range entries {
		pairs[i] = e.key + " = " + e.value
	}
	return literal(key, "{ "+strings.Join(pairs, ", ")+" }")
}

func (e entry) because(comment string) entry {
	e.comment = comment
	return e
}

// exampleLine matches a key of `forebay config example`, with its comment.
var exampleLine = regexp.MustCompile(`(?m)^(\w+) *= (.*?)(?: +# (.*))?$`)

// recommended returns those of the keys that the example of a kind of sink sets, in its order.
func recommended(kind string, keys ...string) (entries []entry) {
	found, _ := config.FindKind(kind, nil)
	for _, line := range exampleLine.FindAllStringSubmatch(found.Example, -1) {
		for _, key := range keys {
			if key == line[1] {
				entries = append(entries, entry{key, line[2], line[3]})
			}
		}
	}
	return entries
}

func (t *table) add(entries ...entry) { t.entries = append(t.entries, entries...) }

func (d document) bytes() []byte {
	out := []byte("# Run `forebay config show -c FILE` to see this configuration with all other keys and their defaults.\n")
	for _, t := range d {
		if len(t.entries) == 0 && !t.always {
			continue
		}
		out = fmt.Appendf(out, "\n[%s]\n", t.name)
		width := 0
		for _, e := range t.entries {
			width = max(width, len(e.key))
		}
		for _, e := range t.entries {
			out = fmt.Appendf(out, "%-*s = %s", width, e.key, e.value)
			if e.comment != "" {
				out = append(out, "  # "+e.comment...)
			}
			out = append(out, '\n')
		}
	}
	return out
}
