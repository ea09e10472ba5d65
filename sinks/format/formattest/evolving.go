package formattest

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Evolving returns a mapping without columns, and records of Kafka Connect for it. Only the last
// record has the field "late". The others take 7 MB, so a file has begun by then.
func Evolving(t testing.TB) (sinks.Mapper, []record.Record) {
	t.Helper()
	mapper, err := mapping.Compile(sinks.Mapping{Unwrap: "connect"})
	check(t, err)
	const count, envelope = 71, `{"schema":{"type":"struct","fields":[{"field":%q,"type":"string"}]},"payload":{%[1]q:"%d%s"}}`
	recs := make([]record.Record, count)
	for i := range recs {
		field := "text"
		if i == count-1 {
			field = "late"
		}
		recs[i] = record.Record{Topic: "t", Offset: int64(i), Value: fmt.Appendf(nil, envelope, field, i, strings.Repeat("x", 100_000))}
	}
	return mapper, recs
}
