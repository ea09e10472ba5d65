package sinks

import "forebay/internal/readback"

// These types form the contract between `forebay audit` and a sink that can read its destination
// back. The audit first asks the sink what it would write for each record in the log, then reads
// the stored rows, and compares the digests of the two. `go doc -all forebay/internal/readback`
// documents the methods and fields.
type (
	// Auditable is an optional interface for a Sink. It is used while the sink is closed.
	Auditable = readback.Source
	// AuditReader reads one destination, and must not modify it.
	AuditReader = readback.Reader
	// AuditTraits describes what information a destination's rows contain. The zero value is
	// suitable for rows that include their offsets.
	AuditTraits = readback.Traits
	// AuditStream is a Kafka partition, identified as it is in the destination.
	AuditStream = readback.Stream
	// AuditExpected is what a sink would write for one record.
	AuditExpected = readback.Expected
	// AuditScope selects the rows to read.
	AuditScope = readback.Scope
	// AuditSpan is a range of offsets in an AuditScope.
	AuditSpan = readback.Span
	// AuditRow is a row that was read from the destination.
	AuditRow = readback.Row
	// AuditDigest hashes the values of a row.
	AuditDigest = readback.Digest
)
