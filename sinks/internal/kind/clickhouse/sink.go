package clickhouse

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
)

type sink struct {
	*bulk.Sink
	server   server
	mapper   sinks.Mapper
	schemas  schemaReader
	inserter inserter
	adder    columnAdder
	versions versionHistory

	notices  notice.Set
	standing atomic.Pointer[[]notice.Notice]
	// name is the sink's name. hasImported is true once the notices of version 0.6 have been read.
	name        string
	hasImported bool

	// term is the Raft term of the last delivery.
	term uint64
	// fitted is the schema after addColumns has altered the table. Both fitted and table are nil
	// between attempts.
	fitted *schema
	table  *table
	// unstored and spellings examine the rows of table.
	unstored  unstoredFields
	spellings spellings
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	client, err := bulk.NewClient(&s.Options, s.Servers(), env)
	if err != nil {
		return nil, err
	}
	k := &sink{server: server{client, s}, mapper: env.Mapper}
	k.schemas.server = k.server
	k.inserter.server = k.server
	k.notices.Follow(k.standingNotices)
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

// Open implements [sinks.Sink]. It queries the server, so that the sink's warnings appear before
// any record arrives.
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	k.schemas.expires = time.Time{}
	k.name = id.Sink
	k.hasImported = false
	if err := k.review(ctx); err != nil {
		return err
	}
	return k.Sink.Open(ctx, id)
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
	k.setStanding(s)
	return s, nil
}

// prepare rereads the columns before each attempt, so that a new column is filled immediately.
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
	k.unstored = unstoredFields{k.table, map[string]bool{}}
	k.spellings = newSpellings(k.table)
	k.endOutdated(k.table)
	return nil
}

// Deliver implements [sinks.Sink].
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) (err error) {
	defer k.endAttempt()
	if k.server.settings.AddColumns && k.Identity().CheckBatch(&b) == nil {
		if k.fitted, err = k.adder.fit(ctx, &b); err != nil {
			return err
		}
	}
	if k.term != b.Term && b.CutAt != 0 { // an earlier leader may have sent this batch
		k.inserter.repeats.noteMaybeSent(time.UnixMilli(b.CutAt))
	}
	k.term = b.Term
	err = k.Sink.Deliver(ctx, b, func(settling context.Context, refused []sinks.Refusal) error {
		if k.table != nil {
			k.table.watch.Report(ctx)
			k.reportRows()
		}
		return settle(settling, refused)
	})
	if err != nil {
		if k.table != nil { // the server may have some of the rows
			k.reportRows()
		}
		return err
	}
	if k.table != nil {
		for _, n := range k.inserter.deduplication.expired(k.inserter.repeats.age()) {
			k.notices.Raise(incident(n, expirySetting, time.Now()))
		}
	}
	k.inserter.repeats.finish()
	return nil
}

func (k *sink) endAttempt() {
	k.table = nil
	k.fitted = nil
	k.unstored = unstoredFields{}
	k.spellings = spellings{}
}

// Encode implements [bulk.Protocol].
func (k *sink) Encode(dst []byte, row *sinks.Row, _ sinks.Slot) ([]byte, bulk.Target, error) {
	out, err := k.table.appendRow(dst, row)
	if err == nil {
		k.unstored.note()
		k.spellings.note(row)
	}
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
