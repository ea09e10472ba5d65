package opensearch

import (
	"context"
	"maps"
	"regexp"
	"strings"
	"time"
)

const (
	// recheckAfter is how long an alias counts as unchanged while it writes to the same index.
	recheckAfter = time.Minute
	// checkTimeout bounds the time that the checks take from one delivery.
	checkTimeout = 5 * time.Second
)

// rolloverName matches what a rollover calls a new index.
var rolloverName = regexp.MustCompile(`-0\d{5}$`)

// rollovers warns of the aliases behind which a key's document may lie in an older index.
type rollovers struct {
	searcher searcher
	dangers  dangers
	checked  map[string]aliasCheck
}

type aliasCheck struct {
	index string
	at    time.Time
}

// check takes the index that each alias writes to.
func (r *rollovers) check(ctx context.Context, aliases map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	maps.DeleteFunc(r.checked, func(alias string, last aliasCheck) bool {
		return aliases[alias] != last.index || time.Since(last.at) > recheckAfter
	})
	for alias, index := range aliases {
		if _, fresh := r.checked[alias]; fresh {
			continue
		}
		r.checked[alias] = aliasCheck{index, time.Now()}
		indexes, err := r.searcher.describe(ctx, alias)
		if isRolled := hasRolledOver(index, indexes); isRolled || err == nil {
			r.dangers.set(rolledOver, alias, isRolled)
		}
	}
}

// hasRolledOver takes an alias's write index, and all its indexes. A user may not be allowed to
// describe an alias, and a rollover may take it off the older index. So the index's name counts too.
func hasRolledOver(index string, indexes map[string]indexInfo) bool {
	return len(indexes) > 1 || (rolloverName.MatchString(index) && !strings.HasSuffix(index, "-000001"))
}
