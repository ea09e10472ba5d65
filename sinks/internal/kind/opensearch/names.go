package opensearch

import (
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

const indexRule = `the name of an index is in lower case, has 1 to 255 bytes, does not begin with one of _ - + . and has no space or any of \ / * ? " < > | , # :`

// isIndexName also keeps a record from naming a system index, or date math such as <a-{now}>.
func isIndexName(name string) bool {
	return name != "" && len(name) <= 255 && utf8.ValidString(name) && name == strings.ToLower(name) &&
		!strings.ContainsAny(name[:1], "_-+.") && !strings.ContainsAny(name, `\/*?"<>|,#:`) &&
		!strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' })
}

// names is what the server's answers have told about the names of indexes.
type names struct {
	// indirect is true once a document has gone to an index of another name.
	indirect atomic.Bool

	mu      sync.RWMutex
	streams map[string]bool
}

func (n *names) addStream(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.streams == nil {
		n.streams = map[string]bool{}
	}
	n.streams[name] = true
}

func (n *names) isStream(name string) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.streams[name]
}

func (n *names) streamCount() int {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return len(n.streams)
}
