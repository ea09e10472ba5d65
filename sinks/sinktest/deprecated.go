package sinktest

import "forebay/internal/record"

// Poison returns records that are as awkward as Kafka allows, by name.
//
// Deprecated: [Run] delivers them to the sink under test.
func Poison() map[string]record.Record { return oddRecords() }
