package clickhouse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/bulk"
)

// server asks ClickHouse about one table.
type server struct {
	client   *bulk.Client
	settings *Settings
}

// quote writes a name between backticks, or a text between single quotes.
func quote(text, mark string) string {
	return mark + strings.NewReplacer(`\`, `\\`, mark, `\`+mark).Replace(text) + mark
}

// table returns the table's name in SQL, and the condition for its row of system.tables.
func (s server) table() (name, where string) {
	database, table, both := strings.Cut(s.settings.Table, ".")
	if !both {
		return quote(database, "`"), "database = currentDatabase() AND name = " + quote(database, "'")
	}
	return quote(database, "`") + "." + quote(table, "`"), "database = " + quote(database, "'") + " AND name = " + quote(table, "'")
}

// resultRow is a row of any of our queries.
type resultRow struct {
	Name, Value, Type string
	Default           string `json:"default_type"`
	Expression        string `json:"default_expression"`
	TTL               string `json:"ttl_expression"`
}

func (s server) ask(ctx context.Context, query string) ([]resultRow, error) {
	return s.askWith(ctx, query, url.Values{})
}

func (s server) askWith(ctx context.Context, query string, parameters url.Values) (rows []resultRow, err error) {
	parameters.Set("query", query+" FORMAT JSONEachRow")
	answer, err := s.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/?" + parameters.Encode()})
	for line := range bytes.Lines(answer) {
		var f resultRow
		if json.Unmarshal(line, &f) != nil || f.Name == "" {
			return nil, fmt.Errorf("the answer is not ClickHouse's: give the url of its HTTP interface, usually on port 8123 or 8443: %s", bulk.Quote(string(line)))
		}
		rows = append(rows, f)
	}
	return rows, err
}

// The codes of ClickHouse's errors that need a treatment of their own.
const (
	unknownTable    = 60
	unknownDatabase = 81
	tooManyParts    = 252
)

func (s server) describe(ctx context.Context) ([]resultRow, error) {
	name, _ := s.table()
	columns, err := s.ask(ctx, "DESCRIBE TABLE "+name)
	if code, _ := exceptionOf(err); code == unknownTable || code == unknownDatabase {
		return nil, fmt.Errorf("the table %s does not exist: make it, and the sink goes on", s.settings.Table)
	}
	if err == nil && len(columns) == 0 {
		err = errors.New("the server describes no table: check the url")
	}
	return columns, err
}

// capabilities are what a server's version and profile mean for an INSERT.
type capabilities struct {
	parameters url.Values
	// tokens is true if the server knows them, and defaults if it fills in omitted columns.
	tokens, defaults bool
}

func (s server) capabilities(ctx context.Context) (a capabilities, err error) {
	wanted, names := insertSettings(), quote(tokenSetting, "'")
	for name := range wanted {
		names += "," + quote(name, "'")
	}
	known, err := s.ask(ctx, "SELECT name, value FROM system.settings WHERE name IN ("+names+")")
	a.parameters = url.Values{"wait_end_of_query": {"1"}}
	for _, setting := range known {
		a.tokens = a.tokens || setting.Name == tokenSetting
		a.defaults = a.defaults || setting.Name == "input_format_defaults_for_omitted_fields"
		if value, ours := wanted[setting.Name]; ours && value != setting.Value {
			a.parameters.Set(setting.Name, value)
		}
	}
	if !a.tokens { // it would drop a block of other records that has the same values
		a.parameters.Set("insert_deduplicate", "0")
	}
	for name, value := range s.settings.Settings {
		// In an INSERT, a wrong value would give the same error as a wrong row.
		if _, err := s.askWith(ctx, "SELECT 'ok' AS name", url.Values{name: {value}}); err != nil {
			return a, fmt.Errorf("trying settings.%s: %w", name, err)
		}
		a.parameters.Set(name, value)
	}
	return a, err
}

// whyRepeats says why the table ignores tokens, and what helps. It is "" if the table heeds them.
func (s server) whyRepeats(ctx context.Context) (string, error) {
	name, where := s.table()
	tables, err := s.ask(ctx, "SELECT name, engine AS type, engine_full AS value FROM system.tables WHERE "+where)
	if err != nil || len(tables) == 0 {
		return "", err
	}
	engine, window := tables[0].Type, "non_replicated_deduplication_window"
	if !strings.HasSuffix(engine, "MergeTree") {
		return "its engine " + engine + " keeps no tokens. Insert into a table of the MergeTree family", nil
	}
	if strings.HasPrefix(engine, "Replicated") || strings.HasPrefix(engine, "Shared") {
		window = "replicated_deduplication_window"
	}
	var size []resultRow
	if own := regexp.MustCompile(`\b` + window + ` = '?(\d+)`).FindStringSubmatch(tables[0].Value); own != nil {
		size = []resultRow{{Value: own[1]}}
	} else if size, err = s.ask(ctx, "SELECT name, value FROM system.merge_tree_settings WHERE name = '"+window+"'"); err != nil {
		return "", err
	}
	if len(size) > 0 && size[0].Value != "0" {
		return "", nil
	}
	return fmt.Sprintf("it ignores tokens. Run ALTER TABLE %s MODIFY SETTING %s = 1000", name, window), nil
}

var exceptionCode = regexp.MustCompile(`Code: (\d+)[.,] (?:e\.displayText\(\) = )?(?:DB::\w*Exception: )?`)

// exceptionOf returns the code and the text of ClickHouse's error, or 0.
func exceptionOf(err error) (code int, text string) {
	if status, ok := errors.AsType[*bulk.StatusError](err); ok {
		if at := exceptionCode.FindSubmatchIndex(status.Body); at != nil {
			code, _ = strconv.Atoi(string(status.Body[at[2]:at[3]]))
			return code, string(status.Body[at[1]:])
		}
	}
	return 0, ""
}

// judge goes by ClickHouse's code, because the status of one error differs between versions.
func judge(err error) error {
	// These are the errors of parsing, of ranges, of expressions over a row, and of constraints.
	ofRows := []int{6, 25, 26, 27, 38, 41, 53, 69, 70, 72, 117, 130, 131, 153, 190, 321, 349, 376, 395, 407, 441, 467, 469, 675, 676, 691}
	code, text := exceptionOf(err)
	if code == 0 {
		return err
	}
	exception := fmt.Errorf("ClickHouse's error %d: %s", code, bulk.Quote(text))
	switch {
	case strings.Contains(text, "while pushing to view"): // the table itself may have the rows
		return fmt.Errorf("a materialized view fails: %w", exception)
	case strings.Contains(text, "Unknown field found"): // a column was just dropped
		return exception
	case slices.Contains(ofRows, code), code == tooManyParts && strings.Contains(text, "Too many partitions"):
		return bulk.Judged(bulk.Rejected, exception)
	}
	return exception
}
