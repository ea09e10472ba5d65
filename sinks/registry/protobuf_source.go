package registry

import (
	"regexp"
	"strings"
)

const metaFile = `"confluent/meta.proto"`

var metaOption = regexp.MustCompile(`\(\s*\.?confluent\.\w+_meta\s*\)`)

// withMetaImport imports Confluent's options if the text uses them without that, as the schemas of
// Kafka Connect do. The import goes to the end, so that errors name the right lines.
func withMetaImport(text string) string {
	if strings.Contains(text, metaFile) || !metaOption.MatchString(text) {
		return text
	}
	return text + "\nimport " + metaFile + ";"
}
