package opensearch

import (
	"context"
	"fmt"
	"strings"

	"forebay/internal/readback"
)

// idSeparator joins the ids in a locator. An id is valid UTF-8, so it cannot contain this byte.
const idSeparator = "\xff"

// UseLocators implements [readback.Abilities.UseLocators].
func (r *reader) UseLocators() { r.locates = true }

// locatorOf lists the ids that a record's document may have. In a data stream, [encoder.idOf] adds the
// number of rewinds that preceded the delivery.
func (r *reader) locatorOf(t *target, id []byte, at readback.Place) readback.Locator {
	if !r.locates || !r.places.known() {
		return readback.Locator{}
	}
	ids := []string{string(id)}
	for rewinds := uint64(1); rewinds <= at.Rewinds && !r.settings.keyed(); rewinds++ {
		if r.settings.IDs == afterOrigin {
			ids = append(ids, fmt.Sprintf("%s~%d-%d", id, rewinds, at.CutAt))
		} else {
			ids = append(ids, fmt.Sprintf("%s~%d", id, rewinds))
		}
	}
	return readback.Locator{Table: t.name, Key: strings.Join(ids, idSeparator)}
}

// FindKeyed implements [readback.Abilities.FindKeyed].
func (r *reader) FindKeyed(ctx context.Context, locators readback.Locators, each func(*readback.KeyedRow) error) error {
	return locators(func(name string, keys []string) error {
		return r.scan(ctx, r.targets[name], strings.Split(strings.Join(keys, idSeparator), idSeparator), each)
	})
}
