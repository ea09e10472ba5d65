// Package hazard finds the parts of a table's definition that can make a copy differ from its source,
// such as triggers and secondary unique indexes. One set of rules, in [Inspector], serves the warnings
// of a running sink, `forebay validate --connect` and `forebay sinks prepare`.
package hazard
