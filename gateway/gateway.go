// Package gateway is the whole program, for a main package to call.
package gateway

import "forebay/gateway/internal/cli"

// Main runs the command line in os.Args, and exits with its code.
func Main() { cli.Main() }
