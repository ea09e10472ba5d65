package opensearch

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/fieldwatch"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
)

// errAnotherPass fails a settle, so that all records are sent again.
var errAnotherPass = errors.New("another program keeps changing the documents of this batch")

type sink struct {
	*bulk.Sink
	*encoder
	client   *bulk.Client
	mapper   sinks.Mapper
	delivery sinks.Guarantee

	writer    writer
	catalog   catalog
	merger    merger
	rollovers rollovers
	untyped   untypedFields
	dangers   dangers
	notices   notice.Set
	// isReviewed is true once the notices were compared with the server since the sink was opened.
	isReviewed bool
	// batch is the one that is not yet delivered.
	batch sinks.BatchID
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	client, errClient := bulk.NewClient(&s.Options, s.Servers(), env)
	encoder, errEncoder := newEncoder(s, env.Mapper)
	if err := errors.Join(errClient, errEncoder); err != nil {
		return nil, err
	}
	k := &sink{encoder: encoder, client: client, mapper: env.Mapper, delivery: env.Delivery}
	k.Sink = bulk.New(bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper,
		Rows: encoder.newRows(env.Mapper), Replaces: true,
		KeyOf: func(lines []byte, _ bulk.Target) string { return parseAction(lines).address },
	})
	k.writer = writer{client: client, settings: s, names: &encoder.names}
	k.dangers = dangers{notices: &k.notices, index: s.Index}
	k.catalog = catalog{searcher: searcher{client}, writer: &k.writer, dangers: k.dangers}
	k.merger = merger{writer: &k.writer, catalog: &k.catalog}
	k.rollovers = rollovers{searcher: searcher{client}, dangers: k.dangers, checked: map[string]aliasCheck{}}
	k.untyped = untypedFields{notices: &k.notices, columns: textform.Of(env.Mapper)}
	k.notices.Follow(k.standingNotices)
	encoder.schemaless.untyped = &k.untyped
	encoder.warnOfLeftField = k.raiseLeftField
	encoder.id = k.Identity()
	return k, nil
}

// Open implements [sinks.Sink]. It fails at a wrong address, so that the address can be corrected.
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	switch _, err := judgeRoot(k.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/"})); {
	case errors.Is(err, errNoSearchServer):
		return fmt.Errorf("%s %w", k.settings.Servers()[0], err)
	case err != nil:
		return err
	}
	if err := k.Sink.Open(ctx, id); err != nil {
		return err
	}
	k.isReviewed = false
	k.review(ctx)
	return nil
}

// Deliver implements [sinks.Sink]. It goes through the batch again if the answers have shown that
// records must be sent in another way.
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	k.begin(ctx, &b)
	settleIfComplete := func(ctx context.Context, refused []sinks.Refusal) error {
		if err := k.catalog.failure(); err != nil {
			return err
		}
		halted := b.Blocks && len(refused) > 0
		if b.Trial == nil && !halted && k.planPass() {
			return errAnotherPass
		}
		if b.Trial == nil && !halted {
			refused = append(refused, k.merger.incomplete.refuseRowless(ctx)...)
		}
		if k.settings.Order == byOffset {
			k.reportIgnoredOffsets()
		}
		return settle(ctx, refused)
	}
	err := k.pass(ctx, b, settleIfComplete)
	if errors.Is(err, errAnotherPass) {
		err = k.pass(ctx, b, settleIfComplete)
	}
	if err == nil {
		k.turnTo(sinks.BatchID{})
	}
	if err == nil && !k.isReviewed {
		k.review(ctx)
	}
	if k.settings.keyed() {
		k.rollovers.check(ctx, k.names.allIndirect())
	}
	return err
}

func (k *sink) begin(ctx context.Context, b *sinks.Batch) {
	k.turnTo(b.ID)
	k.catalog.forget()
	k.untyped.begin()
	k.schemaless.use(func(index string) *indexMapping { return k.catalog.mappingOf(ctx, index) })
	k.merger.verify = b.Verify
	if k.settings.Absent == keep {
		k.watch = fieldwatch.New(&k.notices, k.mapper, mapped.Describe(k.mapper))
	}
}

// raiseLeftField warns of a field that the documents of the current index keep, although it has left
// the events. The sink cannot see that the field was removed from the documents.
func (k *sink) raiseLeftField(field string) {
	n := fieldwatch.Notice(k.lastIndex, "", field)
	n.Next = "Remove the fields from the documents, for example with _update_by_query, and then run `forebay sinks dismiss NAME`"
	k.notices.Raise(notice.Lasting{Notice: n, Basis: k.settings.Index})
}

// turnTo drops what was found out about another batch.
func (k *sink) turnTo(batch sinks.BatchID) {
	if k.batch == batch {
		return
	}
	k.batch = batch
	k.merger.incomplete = incomplete{}
	if k.settings.Order == byLog { // a later offset may come in any batch
		k.conflicts.forget()
	}
}

// pass goes through a batch, and begins again when it meets an unknown data stream.
func (k *sink) pass(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	for {
		known := k.names.streamCount()
		err := k.Sink.Deliver(ctx, b, settle)
		if !errors.Is(err, errStream) || k.names.streamCount() == known {
			return err
		}
	}
}

// planPass prepares another pass for the records that were passed over, and that no later record
// has made up for. It tells if there are any.
func (k *sink) planPass() bool {
	if k.settings.merges() {
		return k.merger.incomplete.refuseOpen()
	}
	return k.settings.Order == byLog && k.conflicts.raiseOpen()
}
