package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/mapping"
)

type sink struct {
	*bulk.Sink
	server   server
	mapper   sinks.Mapper
	schemas  schemaReader
	inserter inserter
	adder    columnAdder
	notices  notices
	saved    noticeTable
	versions versionHistory

	// term is that of the last delivery.
	term uint64
	// table is nil between attempts. So is fitted, which is the table as addColumns has left it.
	fitted *schema
	table  *table
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	client, err := bulk.NewClient(&s.Options, s.Servers(), env)
	if err != nil {
		return nil, err
	}
	k := &sink{server: server{client, s}, mapper: env.Mapper}
	k.schemas.server, k.inserter.server = k.server, k.server
	k.saved = noticeTable{server: k.server, notices: &k.notices}
	k.adder = columnAdder{
		server: k.server, mapper: k.mapper, schemas: &k.schemas, notices: &k.notices,
		logger: cmp.Or(env.Logger, slog.New(slog.DiscardHandler)),
	}
	k.Sink = bulk.New(bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper, Apply: k.apply,
		Rows: sinks.Rows{ColumnsOnly: true, FillsRest: true}, Prepare: k.prepare, Trial: k.try,
	})
	return k, nil
}

// Open implements [sinks.Sink]. It asks the server, so that its warnings come before any record.
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	k.schemas.expires = time.Time{}
	k.saved.open(id.Sink)
	if err := k.review(ctx); err != nil {
		return err
	}
	return k.Sink.Open(ctx, id)
}

// Watch implements [sinks.Watcher], so that a warning also ends while no records arrive. A sink
// without warnings leaves an idle server alone, and an outage matters only to the next delivery.
func (k *sink) Watch(ctx context.Context) error {
	if len(k.Notices()) > 0 || k.saved.isBehind() {
		_ = k.review(ctx)
	}
	return nil
}

// review brings the notices up to date outside a delivery.
func (k *sink) review(ctx context.Context) error {
	s, err := k.introspect(ctx)
	if err != nil {
		return err
	}
	// A table that does not fit the mapping is the error of the next delivery.
	if t, err := newTable(s, k.mapper, k.server.settings); err == nil {
		k.syncFindings(ctx, t)
	}
	return nil
}

// syncFindings ends the findings whose cause is gone, and exchanges the others with the server.
func (k *sink) syncFindings(ctx context.Context, t *table) {
	applies := func(f finding) bool { return t.stillHas(f, k.server.settings) }
	k.notices.retain(applies)
	k.saved.sync(ctx, k.inserter.capabilities, applies)
}

// introspect reads the table and its views, and sets the standing notices.
func (k *sink) introspect(ctx context.Context) (s *schema, err error) {
	if s = k.fitted; s == nil {
		if s, err = k.schemas.read(ctx); err != nil {
			return nil, err
		}
	}
	if err := k.inserter.refresh(ctx, s); err != nil {
		return nil, err
	}
	notices := append(k.inserter.notices(), spellingNotices(s, k.server.settings)...)
	if hidesDeletes(k.mapper, s) {
		notices = append(notices, fmt.Sprintf("deletes cannot be distinguished from other rows in table %s; add a column %s of type String", k.server.settings.Table, sinks.OpColumn))
	}
	k.notices.setStanding(notices)
	return s, nil
}

// hidesDeletes tells whether the rows are change events, and no column gets their operation.
func hidesDeletes(m sinks.Mapper, s *schema) bool {
	described := mapped.Describe(m)
	if !described.Changes || s.column(sinks.OpColumn) != nil {
		return false
	}
	if s.isReplacing() {
		if _, deleted := s.replacingColumns(); deleted != "" {
			return false
		}
	}
	config := sinks.Mapping{Unwrap: "debezium"}
	for _, c := range described.Columns {
		config.Columns = append(config.Columns, sinks.Column{Name: c.Name, Value: c.Expression})
	}
	return mapping.HidesDeletes(&config)
}

// Notices implements [sinks.Notifier].
func (k *sink) Notices() []string { return k.notices.list() }

// prepare reads the columns for each attempt, so that a new one is filled at once.
func (k *sink) prepare(ctx context.Context) error {
	s, err := k.introspect(ctx)
	if err != nil {
		return err
	}
	if k.table, err = newTable(s, k.mapper, k.server.settings); err != nil {
		return err
	}
	if k.table.replacing != nil {
		k.table.replacing.history = &k.versions
	}
	return nil
}

// Deliver implements [sinks.Sink].
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) (err error) {
	defer k.endAttempt(ctx)
	if k.server.settings.AddColumns && k.Identity().CheckBatch(&b) == nil {
		if k.fitted, err = k.adder.fit(ctx, &b); err != nil {
			return err
		}
	}
	if k.term != b.Term && b.CutAt != 0 { // an earlier leader may have sent this batch
		k.inserter.repeats.doubtSince(time.UnixMilli(b.CutAt))
	}
	k.term = b.Term
	err = k.Sink.Deliver(ctx, b, func(settling context.Context, refused []sinks.Refusal) error {
		if k.table != nil {
			k.table.watch.Report(ctx)
		}
		return settle(settling, refused)
	})
	if err != nil {
		return err
	}
	if k.table != nil {
		k.notices.raise(k.inserter.deduplication.expired(k.inserter.repeats.age())...)
	}
	k.inserter.repeats.finish()
	return nil
}

// endAttempt saves the findings before the batch counts as delivered, so a crash cannot lose them.
func (k *sink) endAttempt(ctx context.Context) {
	if k.table != nil {
		k.notices.raise(k.table.findings()...)
		k.syncFindings(ctx, k.table)
	}
	k.table, k.fitted = nil, nil
}

// Encode implements [bulk.Protocol].
func (k *sink) Encode(dst []byte, row *sinks.Row, _ sinks.Slot) ([]byte, bulk.Target, error) {
	out, err := k.table.appendRow(dst, row)
	return out, bulk.Target{}, err
}

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	return k.inserter.send(ctx, p, k.table.list)
}

// try is [bulk.Config.Trial].
func (k *sink) try(ctx context.Context, p *bulk.Piece) error {
	return k.inserter.trial.checkAll(ctx, p)
}

// Preview implements [sinks.Previewer].
func (k *sink) Preview(ctx context.Context) (sinks.Preview, error) {
	preview, err := k.Sink.Preview(ctx)
	if !sinks.HasFields(k.mapper) { // a document then has only cells, so the mapper fills the rest
		preview.Rows = &sinks.Rows{ColumnsOnly: true}
	}
	documents := bulk.NewDocuments(k.mapper)
	preview.Caveat = "this preview does not contact the server, so it does not reflect the table's columns and types"
	preview.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		out, err := documents.Append(dst, row)
		return append(out, '\n'), err
	}
	return preview, err
}
