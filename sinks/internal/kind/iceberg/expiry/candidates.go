package expiry

import (
	"net/url"
	"path"
	"slices"
	"strings"
)

// candidates is a set of files to delete. Writers spell the same location in several ways, so two
// locations count as different files only if their paths certainly differ.
type candidates struct {
	// folders lists the table's folders, each with a trailing slash.
	folders []string
	// byName indexes the locations by base name, and then by plain path.
	byName map[string]map[string]string
	count  int
}

// plainPath returns a location without its scheme, host, escapes and redundant slashes.
func plainPath(location string) string {
	if _, rest, found := strings.Cut(location, "://"); found {
		_, location, _ = strings.Cut(rest, "/")
	}
	if unescaped, err := url.PathUnescape(location); err == nil {
		location = unescaped
	}
	return path.Clean("/" + strings.TrimPrefix(location, "file:"))
}

func (c *candidates) add(location string) {
	plain := plainPath(location)
	name := path.Base(plain)
	if c.byName[name] == nil {
		c.byName[name] = map[string]string{}
	}
	c.count -= len(c.byName[name])
	c.byName[name][plain] = location
	c.count += len(c.byName[name])
}

// spare removes a file that is still in use from the set. A location outside the table's folders
// may refer to a file inside them through a link or a mount, so it spares all files with its base
// name.
func (c *candidates) spare(location string) {
	plain := plainPath(location)
	namesakes := c.byName[path.Base(plain)]
	if len(namesakes) == 0 {
		return
	}
	c.count -= len(namesakes)
	if c.hasPath(plain) {
		delete(namesakes, plain)
	} else {
		clear(namesakes)
	}
	c.count += len(namesakes)
}

func (c *candidates) hasPath(plain string) bool {
	return slices.ContainsFunc(c.folders, func(folder string) bool {
		return strings.HasPrefix(plain, plainPath(folder)+"/")
	})
}

// isInside reports whether a location is in one of the table's folders, both as it is written and
// as a plain path.
func (c *candidates) isInside(location string) bool {
	begins := func(folder string) bool { return strings.HasPrefix(hadoopSpelling(location), hadoopSpelling(folder)) }
	return slices.ContainsFunc(c.folders, begins) && c.hasPath(plainPath(location))
}

// hadoopSpelling writes a local URL with one slash, as Spark does in the files that it adds to a table.
func hadoopSpelling(location string) string {
	if local, ok := strings.CutPrefix(location, "file:///"); ok {
		return "file:/" + local
	}
	return location
}

func (c *candidates) all(yield func(location string) bool) {
	for _, namesakes := range c.byName {
		for _, location := range namesakes {
			if !yield(location) {
				return
			}
		}
	}
}
