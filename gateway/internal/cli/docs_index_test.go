package cli

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

func TestDocsIndexLeadsToEveryPage(t *testing.T) {
	const index = "docs/README.md"
	link := regexp.MustCompile(`\]\(([^)#\s]+)`)
	pages := markdownPages(t)
	linked := map[string]bool{index: true}
	for _, page := range pages {
		if page.path != index {
			continue
		}
		for _, match := range link.FindAllStringSubmatch(page.prose, -1) {
			linked[path.Join("docs", match[1])] = true
		}
	}
	for _, page := range pages {
		if strings.HasPrefix(page.path, "docs/") && !linked[page.path] {
			t.Errorf("%s does not lead to %s", index, page.path)
		}
	}
}
