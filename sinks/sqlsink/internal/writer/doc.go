// Package writer sends converted rows to a SQL database, and finds the records that the database rejects.
//
// A [Writer] serves one transaction, which its caller begins and commits. It keeps the order of the rows
// within each table and each partition, and applies either all rows of a record or none.
package writer
