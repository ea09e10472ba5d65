// Package lasttables contains a test that compares the tables of two programs: the last release, and
// the one built from this source. Both deliver the same batches with the same configuration to every
// sink that has columns. The table definitions, the rows and the refused records must be equal.
//
// The stories come from package crosstest. The test reads each destination with a client library,
// and not with Forebay's mapping or audit. `make last-tables` runs it, and CONTRIBUTING.md describes
// its environment variables.
package lasttables
