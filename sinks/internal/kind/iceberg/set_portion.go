package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/state"
)

// portion contains the records that one attempt has for one table, and the result of writing them.
type portion struct {
	name   state.MemberName
	topics []string
	// records counts all of them, and unfitRecords those that were refused because of unfit.
	records, unfitRecords int64
	// bytes is the memory that buffer needs. buffer is nil unless the table is being written from memory.
	bytes  int64
	buffer []bufferedRecord
	tally  record.Tally

	member *member
	// expected is the lane's entry for the table in the ledger. The ledger records the shares of
	// ledgerStart and all later batches.
	expected    state.Entry
	ledgerStart uint64
	// unfit, if it is not nil, is the reason for refusing all records. Otherwise, refusals lists
	// the records that the table cannot store.
	unfit    error
	refusals []record.Refusal
	// draft is nil unless the table's rows change. content, share and loss are valid only together
	// with it.
	draft   *draft.Draft
	content content
	share   state.Share
	loss    *state.Loss
}

// write writes the data files, and creates or alters the table if the records require that.
func (p *portion) write(ctx context.Context, b *record.Batch) error {
	m := p.member
	defer m.rows.Release()
	ctx = p.tally.Attach(ctx)
	v, err := m.table.load(ctx)
	if errors.Is(err, catalog.ErrNoTable) {
		v, err = p.create(ctx, b, err)
	}
	for plans := 0; err == nil && v != nil; plans++ {
		if err = p.writeTo(ctx, v, b); !errors.Is(err, datafile.ErrOutgrown) || plans == maxPlans {
			break
		}
		v, err = m.grow(ctx, v, b)
	}
	return err
}

// create creates the table, or returns nil if no record needs it. missing is the catalog's error
// for the missing table.
func (p *portion) create(ctx context.Context, b *record.Batch, missing error) (_ *state.View, err error) {
	m := p.member
	if _, p.refusals, err = m.rows.Write(ctx, nil, b, nil); !errors.Is(err, datafile.ErrOutgrown) {
		return nil, err
	}
	if !m.settings.Create {
		return nil, datafile.Unfit(m.table.wrap(errors.New("the table does not exist; create it, or set create = true")))
	}
	want, err := m.rows.Plan(ctx, nil, b)
	switch {
	case err != nil:
		return nil, m.table.wrap(err)
	case want == nil:
		return nil, missing
	}
	return m.table.create(ctx, want, m.settings)
}

func (p *portion) writeTo(ctx context.Context, v *state.View, b *record.Batch) (err error) {
	m := p.member
	if err := p.admit(v, b.ID); err != nil {
		return m.table.wrap(err)
	}
	if v, err = m.claimKey(ctx, v); err != nil {
		return err
	}
	p.draft = m.table.newDraft(v)
	p.content = (&attempt{Sink: m.Sink, batch: b}).contentOf(p.draft)
	if p.refusals, err = p.content.write(ctx); err != nil || !p.content.changesRows() {
		p.close(ctx)
		return m.table.wrap(err)
	}
	if m.settings.Upserts() {
		return nil
	}
	manifest, err := p.draft.StageManifest(ctx, v)
	if err != nil {
		return m.table.wrap(err)
	}
	p.share.Staged = &state.Staged{
		Manifest: manifest,
		Files:    int32(len(p.draft.Data)),
		SchemaID: v.CurrentSchemaID,
		SpecID:   v.DefaultSpecID,
	}
	return nil
}

// admit checks the table against the ledger, and chooses the share's serial number.
func (p *portion) admit(v *state.View, batch record.BatchID) error {
	m := p.member
	m.lane.uuid = v.UUID
	c, err := m.claim(v)
	if err != nil {
		return err
	}
	if err := m.checkAppends(v); err != nil {
		return err
	}
	p.loss = p.expected.LossIn(v, batch.Lane)
	isUnrecorded := c.Mark.Next > p.expected.Next && c.Mark.Cursor > p.ledgerStart
	if wasRewoundSince := c.Mark.Rewinds != m.lane.id.Rewinds; isUnrecorded && !wasRewoundSince {
		return sinks.Permanent(fmt.Errorf("it already contains batch %v, which the sink's ledger does not record, so the ledger was restored without it. "+
			"Restore the newer ledger and resume the sink, or backfill the sink", record.ShortBatch(record.BatchID{Lane: batch.Lane, Seq: c.Mark.Cursor - 1})))
	}
	if !m.hasImported {
		m.importNotices(v, batch.Lane)
		m.hasImported = true
	}
	next := max(c.Mark.Next, p.expected.Next, batch.Seq) + 1
	first := min(cmp.Or(p.expected.First, batch.Seq), batch.Seq)
	p.share = state.Share{
		Name:  p.name,
		Entry: state.Entry{UUID: v.UUID, Next: next, First: first, Topics: state.Union(p.expected.Topics, p.topics)},
	}
	return nil
}

// refuse adds a record of an incompatible table to list, unless the mapping filters the record out.
func (p *portion) refuse(ctx context.Context, rec *record.Record, list *sinks.Refusals) error {
	if kept, err := p.member.rows.Keeps(ctx, rec); err != nil || !kept {
		return err
	}
	p.unfitRecords++
	return list.Add(rec, p.unfit)
}

// keepStaged protects the staged files from deletion. It must be called before an intent refers to
// them.
func (p *portion) keepStaged() stagedFiles {
	files := stagedFiles{member: p.member, locations: []string{p.share.Staged.Manifest}}
	for _, f := range p.draft.Data {
		files.locations = append(files.locations, f.FilePath())
	}
	p.draft.Keep(files.locations...)
	return files
}

func (p *portion) close(ctx context.Context) {
	if p.draft != nil {
		p.content.close()
		p.draft.Close(ctx)
		p.draft = nil
		p.content = nil
	}
}
