// Command forebay-httppost is Forebay with one more kind of sink, which posts records to a URL as
// JSON lines. Forebay's docs/extending.md explains it.
package main

import "forebay/gateway"

func main() { gateway.Main(kind()) }
