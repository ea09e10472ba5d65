// Command forebay is the gateway, and the commands with which an operator runs it.
package main

import "forebay/gateway"

func main() { gateway.Main() }
