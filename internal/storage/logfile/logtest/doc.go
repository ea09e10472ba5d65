// Package logtest provides the sample entries, directory helpers and file system wrappers that are
// shared by the tests of the live log and the tests of its repair.
package logtest
