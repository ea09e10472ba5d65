package node

import (
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
)

// Parse is Load for a text.
func Parse(path string, text []byte) (*config.File, error) {
	return validate.Check(config.Parse(path, text))
}
