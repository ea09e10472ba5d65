// Describe generates the two descriptions that the program embeds: the OpenAPI file and the JSON
// Schema of the configuration. It derives them from the code and from the tables of configuration
// keys in docs/.
//
// Run it from the root of the repository:
//
//	go run ./gateway/internal/describe
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
)

// object is a JSON object.
type object = map[string]any

// description is a generated file.
type description struct {
	path   string
	derive func(project fs.FS) (object, error)
}

var descriptions = []description{
	{"gateway/internal/server/admin/openapi.json", openAPI},
	{"gateway/internal/config/schema.json", configSchema},
}

func main() {
	for _, d := range descriptions {
		text, err := d.render(os.DirFS("."))
		if err == nil {
			err = os.WriteFile(d.path, text, 0o644)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "describe: %s: %v\n", d.path, err)
			os.Exit(1)
		}
	}
}

// render returns what the file should contain.
func (d description) render(project fs.FS) ([]byte, error) {
	document, err := d.derive(project)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err = encoder.Encode(document)
	return text.Bytes(), err
}
