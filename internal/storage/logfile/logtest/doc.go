// Package logtest has the entries, directories and file layers that the tests of the live log and
// of repair share.
package logtest
