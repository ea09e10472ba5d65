package clickhouse

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks/internal/bulk"
)

const (
	// maxLine bounds a row that is read back.
	maxLine = 1 << 30
	// maxTerms bounds the spans that a query lists, since it is a part of a URL.
	maxTerms = 64

	timeFormatSetting = "date_time_output_format"
)

// selectSettings are those on which a whole and exact answer depends.
func selectSettings() map[string]string {
	return map[string]string{
		timeFormatSetting: "iso", "output_format_json_quote_denormals": "1", "output_format_json_validate_utf8": "0",
		"output_format_json_array_of_rows": "0", "output_format_json_map_as_array_of_tuples": "0",
		"read_overflow_mode": "throw", "read_overflow_mode_leaf": "throw", "result_overflow_mode": "throw", "timeout_overflow_mode": "throw",
		"limit": "0", "offset": "0", "use_query_cache": "0",
	}
}

// selector reads rows. It uses GET, under which the server changes nothing.
type selector struct {
	server
	parameters url.Values
	// localTimes is true if the server prints a time only in its column's zone.
	localTimes bool
}

func (s server) newSelector(ctx context.Context) (selector, error) {
	wanted := selectSettings()
	var names []string
	for name := range wanted {
		names = append(names, quote(name, "'"))
	}
	known, err := s.ask(ctx, "SELECT name, value FROM system.settings WHERE name IN ("+strings.Join(names, ",")+")")
	q := selector{server: s, parameters: url.Values{}, localTimes: true}
	for _, setting := range known {
		if setting.Name == timeFormatSetting {
			q.localTimes = false
		}
		if setting.Value != wanted[setting.Name] {
			q.parameters.Set(setting.Name, wanted[setting.Name])
		}
	}
	return q, err
}

var dateTimeType = regexp.MustCompile(`\bDateTime\b(\('[^']*'\))?`)

// expression selects a column of a type, with times that need no zone.
func (q selector) expression(name, sql string) string {
	if q.localTimes && dateTimeType.MatchString(sql) {
		return "CAST(" + quote(name, "`") + " AS " + dateTimeType.ReplaceAllString(sql, "UInt32") + ")"
	}
	return quote(name, "`")
}

// stream passes on each row of a query as a line of JSON.
func (q selector) stream(ctx context.Context, query string, each func(line []byte) error) error {
	q.parameters.Set("query", query+" FORMAT JSONEachRow")
	request := bulk.Request{Method: http.MethodGet, Path: "/?" + q.parameters.Encode()}
	return q.client.Stream(ctx, request, func(body io.Reader) error {
		lines := bufio.NewScanner(body)
		lines.Buffer(nil, maxLine)
		for lines.Scan() {
			if err := each(lines.Bytes()); err != nil {
				return err
			}
		}
		return lines.Err()
	})
}

// within returns a WHERE clause that keeps at least the rows of some spans, or "".
func within(partition, offset *column, spans map[readback.Stream]readback.Span) string {
	if !partition.kind.isInteger() || !offset.kind.isInteger() {
		return ""
	}
	var terms []string
	first := int64(math.MaxInt64)
	for s, span := range spans {
		first = min(first, span.First)
		terms = append(terms, fmt.Sprintf("(%s = %d AND %s BETWEEN %d AND %d)",
			quote(partition.name, "`"), s.Partition, quote(offset.name, "`"), span.First, span.Last))
	}
	if len(terms) > maxTerms {
		return fmt.Sprintf(" WHERE %s >= %d", quote(offset.name, "`"), first)
	}
	return " WHERE " + strings.Join(terms, " OR ")
}

// readsFloatsExactly tries how an INSERT's floats are parsed. No setting tells that: some versions
// heed precise_float_parsing only in casts. A server that cannot run the query counts as inexact.
func (s server) readsFloatsExactly(ctx context.Context, insert *capabilities) bool {
	const samples = 100
	var rows []byte
	var sum uint64
	for i := range samples {
		f := math.Sqrt(float64(i)) * math.Pow10(i%20-10)
		rows = fmt.Appendf(rows, `{"v":%v} `, f)
		sum ^= math.Float64bits(f)
	}
	query := "SELECT toString(groupBitXor(reinterpretAsUInt64(v))) AS name FROM format(JSONEachRow, 'v Float64', '" + string(rows) + "')"
	answer, err := s.askWith(ctx, query, maps.Clone(insert.parameters))
	return err == nil && len(answer) == 1 && answer[0].Name == strconv.FormatUint(sum, 10)
}
