package node

import (
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
	"forebay/sinks/kinds"
)

// builtInKinds returns all kinds of sink that are part of Forebay.
func builtInKinds() config.Kinds { return config.BuiltIn(kinds.All()...) }

// Parse is Load for a text.
func Parse(path string, text []byte) (*config.File, error) {
	return validate.Check(config.Parse(path, text, builtInKinds()))
}
