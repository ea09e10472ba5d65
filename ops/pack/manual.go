package main

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
)

// manualFiles are the documents, and what they show or tell the reader to copy. They keep their
// places relative to one another, so that their links work.
var manualFiles = []string{
	"LICENSE", "README.md", "CHANGELOG.md", "ARCHITECTURE.md",
	"docs/*.*", "docs/*/*.md", "docs/*/*/*.md", "bench/*.svg", openAPISource,
	"ops/*.md", "ops/*.toml", "ops/forebay.service",
	"ops/kubernetes/*.yaml", "ops/kubernetes/*/*.yaml", "ops/kubernetes/*.example",
	"ops/helm/forebay/*.*", "ops/helm/forebay/templates/*",
	"ops/prometheus/*.yml", "ops/grafana/*.json",
}

const (
	openAPISource = "gateway/internal/server/admin/openapi.json"
	// openAPIOf05 is where release 0.5 installed that file. Programs may read it there.
	openAPIOf05 = "gateway/internal/admin/openapi.json"
)

// codeOrLink matches a fenced block, a code span or a link. Only a link has submatches: its text,
// and its target without the anchor. Code is matched so that no link is seen in it.
var codeOrLink = regexp.MustCompile("(?s:```.*?```)|`[^`]+`|" + `\[((?:[^\[\]` + "`]|`[^`]+`" + `)*)\]\(([^)#\s]*)[^)\s]*\)`)

// manual returns the installed documents. A link to a file that only the sources have, such as a
// design page, becomes text that names the file.
func manual() ([]file, error) {
	files, err := readWithPaths(manualFiles...)
	if err != nil {
		return nil, err
	}
	openAPI, err := os.ReadFile(openAPISource)
	if err != nil {
		return nil, err
	}
	files = append(files, plain(openAPIOf05, openAPI))
	installed := map[string]bool{}
	for _, f := range withDirectories(files) {
		installed[strings.TrimSuffix(f.name, "/")] = true
	}
	for i, f := range files {
		if path.Ext(f.name) == ".md" {
			files[i].data = []byte(withoutLinksToSources(f, installed))
		}
	}
	return files, nil
}

func withoutLinksToSources(page file, installed map[string]bool) string {
	return codeOrLink.ReplaceAllStringFunc(string(page.data), func(match string) string {
		parts := codeOrLink.FindStringSubmatch(match)
		text, target := parts[1], parts[2]
		if target == "" || strings.Contains(target, "://") {
			return match
		}
		target = path.Join(path.Dir(page.name), target)
		switch {
		case installed[target]:
			return match
		case strings.Trim(text, "`") == target:
			return fmt.Sprintf("`%s` in the source repository", target)
		default:
			return fmt.Sprintf("%s (`%s` in the source repository)", text, target)
		}
	})
}
