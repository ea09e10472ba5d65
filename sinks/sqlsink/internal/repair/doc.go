// Package repair finds and deletes the rows that a rewind or a backfill of a SQL sink would write again.
//
// A [RepeatFinder] only reads. A [Deleter] counts the rows and what their deletion would damage,
// rehearses the redelivery, and deletes the rows in one transaction during which no lane can write.
//
// Package sqlsink publishes [Deleter] and [ConstraintReader] under the same names, so their exported
// methods are promised to users.
package repair
