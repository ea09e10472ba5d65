package datafile

import (
	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
)

// locatorPrefix precedes the value of the first key column in a locator, so that no locator is
// empty.
const locatorPrefix = "k"

// maxLocated bounds the keys by which an audit selects files. More keys would exclude few files.
const maxLocated = 100_000

// UseLocators implements [readback.Abilities.UseLocators].
func (c *KeyedComparer) UseLocators() { c.locates = true }

// FilesFor returns a function that reports whether, according to its statistics, a data file may
// contain one of the located keys.
func (c *KeyedComparer) FilesFor(locators readback.Locators) (func(iceberg.DataFile) bool, error) {
	keys := c.keyed.Keys
	order := keys.OrderOfPart(0)
	var values [][]byte
	err := locators(func(_ string, group []string) error {
		for _, key := range group[:min(len(group), maxLocated+1-len(values))] {
			values = append(values, []byte(key[len(locatorPrefix):]))
		}
		return nil
	})
	if err != nil || order == nil || len(values) > maxLocated {
		return func(iceberg.DataFile) bool { return true }, err
	}
	return stats.MayContain(keys.KeyIDs()[0], values, order), nil
}
