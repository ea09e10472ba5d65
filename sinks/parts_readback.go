package sinks

import "forebay/internal/readback"

// The contract between `forebay audit` and a sink that can read its destination. The audit asks what
// each record of the log should have become, then reads the rows, and compares their digests.
// `go doc -all forebay/internal/readback` has the methods and fields.
type (
	// Auditable is an optional part of a Sink. The sink is not open.
	Auditable = readback.Source
	// AuditReader reads one destination, and changes nothing.
	AuditReader = readback.Reader
	// AuditTraits say what a destination's rows tell. The zero value suits rows with offsets.
	AuditTraits = readback.Traits
	// AuditStream is a partition as the destination names it.
	AuditStream = readback.Stream
	// AuditExpected is what a sink would write for one record.
	AuditExpected = readback.Expected
	// AuditScope selects the rows to read.
	AuditScope = readback.Scope
	// AuditSpan is a range of offsets in an AuditScope.
	AuditSpan = readback.Span
	// AuditRow is a row that was read back.
	AuditRow = readback.Row
	// AuditDigest hashes the values of a row.
	AuditDigest = readback.Digest
)
