package config

import _ "embed" // for Schema

// Schema is the JSON schema of the file, for editors. A test derives it from [Keys] and from the
// documents: docs/http-api.md has the command that regenerates it.
//
//go:embed schema.json
var Schema string
