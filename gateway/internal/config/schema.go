package config

import _ "embed" // for Schema

// Schema is the JSON schema of the file, for editors. `go run ./gateway/internal/describe` derives
// it from [Keys] and from the documents.
//
//go:embed schema.json
var Schema string
