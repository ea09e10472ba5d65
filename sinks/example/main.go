// Command forebay-httppost is a build of Forebay with one additional kind of sink, which sends
// records to a URL as JSON lines in HTTP POST requests. Forebay's docs/extending.md explains this
// example.
package main

import "forebay/gateway"

func main() { gateway.Main(kind()) }
