// Command forebay runs the gateway, and provides the commands with which an operator configures,
// monitors and repairs it. Run "forebay --help" for the list of commands.
package main

import "forebay/gateway"

func main() { gateway.Main() }
