package expiry

import (
	"net/url"
	"path"
	"slices"
	"strings"
)

// candidates has the locations of files to delete. Writers spell one location in several ways, so two
// locations count as different files only if their paths certainly differ.
type candidates struct {
	// folders are those of the table, each with a slash at its end.
	folders []string
	// byName has the locations by their base names, and then by their plain paths.
	byName map[string]map[string]string
	Count  int
}

// plainPath leaves out the scheme, the host, escapes and redundant slashes.
func plainPath(location string) string {
	if _, rest, found := strings.Cut(location, "://"); found {
		_, location, _ = strings.Cut(rest, "/")
	}
	if unescaped, err := url.PathUnescape(location); err == nil {
		location = unescaped
	}
	return path.Clean("/" + strings.TrimPrefix(location, "file:"))
}

func (c *candidates) Add(location string) {
	plain := plainPath(location)
	name := path.Base(plain)
	if c.byName[name] == nil {
		c.byName[name] = map[string]string{}
	}
	c.Count -= len(c.byName[name])
	c.byName[name][plain] = location
	c.Count += len(c.byName[name])
}

// Spare withdraws a file that is still in use. A location outside the table's folders may reach a file
// inside them through a link or a mount, so it withdraws all files with its base name.
func (c *candidates) Spare(location string) {
	plain := plainPath(location)
	namesakes := c.byName[path.Base(plain)]
	if len(namesakes) == 0 {
		return
	}
	c.Count -= len(namesakes)
	if c.hasPath(plain) {
		delete(namesakes, plain)
	} else {
		clear(namesakes)
	}
	c.Count += len(namesakes)
}

func (c *candidates) hasPath(plain string) bool {
	return slices.ContainsFunc(c.folders, func(folder string) bool { return strings.HasPrefix(plain, plainPath(folder)+"/") })
}

// IsInside reports whether a location lies in one of the table's folders, however it is read.
func (c *candidates) IsInside(location string) bool {
	begins := func(folder string) bool { return strings.HasPrefix(location, folder) }
	return slices.ContainsFunc(c.folders, begins) && c.hasPath(plainPath(location))
}

func (c *candidates) All(yield func(location string) bool) {
	for _, namesakes := range c.byName {
		for _, location := range namesakes {
			if !yield(location) {
				return
			}
		}
	}
}
