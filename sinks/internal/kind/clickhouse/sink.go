package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/mapping"
)

// introspectEvery is how long the server's settings and the table's engine count as unchanged.
const introspectEvery = 30 * time.Second

type sink struct {
	*bulk.Sink
	server server
	mapper sinks.Mapper

	capabilities capabilities
	introspected time.Time
	notices      atomic.Pointer[[]string]
	// table is nil between attempts.
	table *table
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	client, err := bulk.NewClient(&s.Options, s.Servers(), env)
	if err != nil {
		return nil, err
	}
	k := &sink{server: server{client, s}, mapper: env.Mapper}
	k.Sink = bulk.New(bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper,
		Rows: sinks.Rows{ColumnsOnly: true, FillsRest: true}, Prepare: k.prepare,
	})
	return k, nil
}

// Open implements [sinks.Sink]. It asks the server, so that its warnings come before any record.
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	k.introspected = time.Time{}
	if _, err := k.introspect(ctx); err != nil {
		return err
	}
	return k.Sink.Open(ctx, id)
}

// introspect returns the table's columns, and brings the notices up to date.
func (k *sink) introspect(ctx context.Context) ([]resultRow, error) {
	columns, err := k.server.describe(ctx)
	if err != nil || time.Since(k.introspected) < introspectEvery {
		return columns, err
	}
	if k.capabilities, err = k.server.capabilities(ctx); err != nil {
		return nil, err
	}
	repeats := "the server is too old for tokens. Upgrade it"
	if k.capabilities.tokens {
		if repeats, err = k.server.whyRepeats(ctx); err != nil {
			repeats = "whether it heeds tokens is unknown. Let the user read system.tables and system.merge_tree_settings"
		}
	}
	var notices []string
	if repeats != "" {
		notices = append(notices, fmt.Sprintf("after a crash or a timeout, the table %s can get rows twice: %s", k.server.settings.Table, repeats))
	}
	if hidesDeletes(k.mapper, columns) {
		notices = append(notices, fmt.Sprintf("in the table %s, a delete looks like any other row: add a column %s String", k.server.settings.Table, sinks.OpColumn))
	}
	k.notices.Store(&notices)
	k.introspected = time.Now()
	return columns, nil
}

// hidesDeletes tells whether the rows are change events, and no column gets their operation.
func hidesDeletes(m sinks.Mapper, columns []resultRow) bool {
	described := mapped.Describe(m)
	if !described.Changes || slices.ContainsFunc(columns, func(c resultRow) bool { return c.Name == sinks.OpColumn }) {
		return false
	}
	config := sinks.Mapping{Unwrap: "debezium"}
	for _, c := range described.Columns {
		config.Columns = append(config.Columns, sinks.Column{Name: c.Name, Value: c.Expression})
	}
	return mapping.HidesDeletes(&config)
}

// Notices implements [sinks.Notifier].
func (k *sink) Notices() []string {
	if notices := k.notices.Load(); notices != nil {
		return *notices
	}
	return nil
}

// prepare reads the columns for each attempt, so that a new one is filled at once.
func (k *sink) prepare(ctx context.Context) error {
	columns, err := k.introspect(ctx)
	if err == nil {
		k.table, err = k.bind(ctx, columns)
	}
	return err
}

// bind joins the mapping with the table's columns.
func (k *sink) bind(ctx context.Context, columns []resultRow) (*table, error) {
	t, err := newTable(columns, k.mapper, k.server.settings.Nulls, k.capabilities.defaults)
	if column := rest.Of(k.mapper); err != nil || column == nil || !column.TakesMisfits {
		return t, err
	}
	keys, err := k.server.keyColumns(ctx, columns)
	if err != nil {
		return nil, err
	}
	t.allowMisfits(keys)
	return t, nil
}

// Deliver implements [sinks.Sink].
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	defer func() { k.table = nil }()
	return k.Sink.Deliver(ctx, b, func(settling context.Context, refused []sinks.Refusal) error {
		if k.table != nil {
			k.table.watch.Report(ctx)
		}
		return settle(settling, refused)
	})
}

// Encode implements [bulk.Protocol].
func (k *sink) Encode(dst []byte, row *sinks.Row, _ sinks.Slot) ([]byte, bulk.Target, error) {
	out, err := k.table.appendRow(dst, row)
	return out, bulk.Target{}, err
}

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	name, _ := k.server.table()
	parameters := maps.Clone(k.capabilities.parameters)
	parameters.Set("query", "INSERT INTO "+name+k.table.list+" FORMAT JSONEachRow")
	if k.capabilities.tokens {
		parameters.Set(tokenSetting, p.Key())
	}
	answer, err := k.server.client.Do(ctx, bulk.Request{Method: http.MethodPost, Path: "/?" + parameters.Encode(), Body: p.Body()})
	if text := strings.TrimSpace(string(answer)); text != "" { // an error after the 200
		return fmt.Errorf("the server answers an INSERT with %s", bulk.Quote(text))
	}
	return judge(err)
}

// Preview implements [sinks.Previewer].
func (k *sink) Preview(ctx context.Context) (sinks.Preview, error) {
	preview, err := k.Sink.Preview(ctx)
	documents := bulk.NewDocuments(k.mapper)
	preview.Caveat = "the server was not asked, so the table's columns and types play no part"
	preview.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, err := documents.Append(dst, row)
		return append(out, '\n'), err
	}
	return preview, err
}
