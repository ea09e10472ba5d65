package opensearch

import (
	"maps"
	"strings"
	"sync"
	"unicode/utf8"
)

const indexRule = `an index name must be lowercase and 1 to 255 bytes long, must not start with _ - + or a dot, and must not contain a space or \ / * ? " < > | , # :`

// isIndexName also keeps a record from naming a system index, or date math such as <a-{now}>.
func isIndexName(name string) bool {
	return name != "" && len(name) <= 255 && utf8.ValidString(name) && name == strings.ToLower(name) &&
		!strings.ContainsAny(name[:1], "_-+.") && !strings.ContainsAny(name, `\/*?"<>|,#:`) &&
		!strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' })
}

// maxIndirect bounds the aliases that are watched for a rollover.
const maxIndirect = 256

// names is what the server's answers have told about the names of indexes.
type names struct {
	mu      sync.RWMutex
	streams map[string]bool
	// indirect has the index of another name to which a name's last document has gone.
	indirect map[string]string
}

func (n *names) addIndirect(name []byte, index string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.indirect[string(name)] == index {
		return
	}
	if n.indirect == nil || len(n.indirect) == maxIndirect {
		n.indirect = map[string]string{}
	}
	n.indirect[string(name)] = index
}

func (n *names) removeIndirect(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.indirect, name)
}

func (n *names) allIndirect() map[string]string {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return maps.Clone(n.indirect)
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
