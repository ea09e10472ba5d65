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
	// maxTerms limits the spans that a query lists, because the query is part of a URL.
	maxTerms = 64

	timeFormatSetting = "date_time_output_format"
)

// selectSettings returns the server settings that a complete and exact response depends on.
func selectSettings() map[string]string {
	return map[string]string{
		timeFormatSetting: "iso", "output_format_json_quote_denormals": "1", "output_format_json_validate_utf8": "0",
		"output_format_json_array_of_rows": "0", "output_format_json_map_as_array_of_tuples": "0",
		"read_overflow_mode": "throw", "read_overflow_mode_leaf": "throw", "result_overflow_mode": "throw", "timeout_overflow_mode": "throw",
		"limit": "0", "offset": "0", "use_query_cache": "0",
	}
}

// selector reads rows. It uses GET requests, which the server treats as read-only.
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

// expression returns the SQL that selects a column, so that its times do not depend on a time zone.
func (q selector) expression(name, sql string) string {
	if q.localTimes && dateTimeType.MatchString(sql) {
		return "CAST(" + quote(name, "`") + " AS " + dateTimeType.ReplaceAllString(sql, "UInt32") + ")"
	}
	return quote(name, "`")
}

// stream calls each for every row of a query, with the row as a line of JSON.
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

// readsFloatsExactly tests whether the server parses the floats of an INSERT exactly. No setting
// reveals that, because some versions honor precise_float_parsing only in casts. A server that
// cannot run the query counts as inexact.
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
	response, err := s.askWith(ctx, query, maps.Clone(insert.parameters))
	return err == nil && len(response) == 1 && response[0].Name == strconv.FormatUint(sum, 10)
}
