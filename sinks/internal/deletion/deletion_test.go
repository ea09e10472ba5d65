package deletion

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

func TestStatementsOfMappings(t *testing.T) {
	listed := []mapped.Column{{Name: "part", Expression: "partition"}, {Name: "pos", Expression: "offset"}}
	again := sinks.Redelivery{Topics: []string{"eu:a"}, Spans: []sinks.Span{{Topic: "eu:a", Partition: 3, First: 5, Last: 9}}}
	for _, c := range []struct {
		mapping      mapped.Mapping
		stored, want string
	}{
		{mapped.Mapping{}, "topic partition offset", "(topic = 'eu:a' AND partition = 3 AND offset BETWEEN 5 AND 9)"},
		{mapped.Mapping{Columns: listed}, "part pos", "(part = 3 AND pos BETWEEN 5 AND 9);] The table has no column for the topic"},
		{mapped.Mapping{Fields: true, Columns: listed}, "_topic part pos", "(_topic = 'eu:a' AND part = 3 AND pos BETWEEN"},
		{mapped.Mapping{Fields: true}, "topic partition offset", "[] No statement"},
		{mapped.Mapping{Fields: true, Columns: []mapped.Column{{Name: "_offset", Expression: "1"}}}, "_partition _offset", "[] No statement"},
	} {
		origin := OriginOf(c.mapping, func(name string) Column {
			if !slices.Contains(strings.Fields(c.stored), name) {
				return Column{}
			}
			return Column{Identifier: name}
		})
		r := Table{Identifier: "t", Origin: origin}.Removal(again)
		if got := fmt.Sprintln(r.Statements, r.Note); !strings.Contains(got, c.want) {
			t.Errorf("with the columns %s: %s", c.stored, got)
		}
	}
}
