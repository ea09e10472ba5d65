package node

import "forebay/gateway/internal/config"

// Parse is Load for a text.
func Parse(path string, text []byte) (*config.File, error) { return check(config.Parse(path, text)) }
