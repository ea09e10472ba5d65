package cli

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// The index links to every page of docs/. A page in a folder may hang from another page there, or
// from the table of kinds.
func TestDocsIndexLeadsToEveryPage(t *testing.T) {
	const index = "docs/README.md"
	link := regexp.MustCompile(`\]\(([^)#\s]+)`)
	pages := markdownPages(t)
	linked := map[string]bool{index: true}
	for _, page := range pages {
		for _, match := range link.FindAllStringSubmatch(page.prose, -1) {
			target := path.Join(path.Dir(page.path), match[1])
			inFolder := path.Dir(target) != "docs"
			neighbour := path.Dir(page.path) == path.Dir(target) || page.path == "docs/sinks.md"
			if page.path == index || (inFolder && neighbour) {
				linked[target] = true
			}
		}
	}
	for _, page := range pages {
		if strings.HasPrefix(page.path, "docs/") && !linked[page.path] {
			t.Errorf("%s does not lead to %s", index, page.path)
		}
	}
}
