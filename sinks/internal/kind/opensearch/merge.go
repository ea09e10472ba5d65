package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"forebay/sinks/internal/bulk"
)

const (
	// maxRead bounds the documents of one read.
	maxRead = 1000
	// maxOvertaken bounds the conflicts in a row of one document. The server then counts as busy.
	maxOvertaken = 10
)

// merger makes the partial updates of absent = "keep" and of softDelete. It reads documents,
// verifies the lead, and writes each on the condition that it has not changed. So no other writer's
// field is lost, and a deposed leader replaces nothing of its successor. One goroutine uses it at a
// time.
type merger struct {
	writer  *writer
	catalog *catalog
	// verify is that of the batch, and may be nil.
	verify     func(context.Context) error
	incomplete incomplete
}

// fetched is one document of a read.
type fetched struct {
	Found   bool
	Version int64   `json:"_version"`
	Source  members `json:"_source"`
	Error   *fault
}

func (m *merger) send(ctx context.Context, p *bulk.Piece) error {
	open, err := updatesOf(p)
	if err != nil {
		return err
	}
	r := merge{merger: m, piece: p, readSize: maxRead}
	for len(open) > 0 {
		if err := r.round(ctx, open[:min(len(open), r.readSize)]); err != nil {
			return err
		}
		open = slices.DeleteFunc(open, func(u *update) bool { return len(u.patches) == 0 })
	}
	return r.failure
}

// checkIndex returns the index that a name writes to, or nil. It fails if writing back what was
// read would lose fields.
func (m *merger) checkIndex(ctx context.Context, name string) (*indexInfo, error) {
	index, err := m.catalog.writeIndex(ctx, name)
	if index == nil {
		return nil, err
	}
	if index.dropsFields() {
		return nil, fmt.Errorf("index %s does not store the complete _source, so a partial update would erase the omitted fields. "+
			`Reindex into an index whose _source is neither disabled nor filtered, or use neither absent = "keep" nor softDelete`, name)
	}
	m.catalog.dangers.set(pipedAgain, name, index.runsPipeline(m.writer.settings.Pipeline))
	return index, nil
}

// read locates and returns a document for each update, and then verifies the lead.
func (m *merger) read(ctx context.Context, updates []*update) ([]fetched, error) {
	locations := make([]string, len(updates))
	query := ""
	for i, u := range updates {
		index, err := m.checkIndex(ctx, u.index)
		if err != nil {
			return nil, err
		}
		if index != nil && index.omitsVectors() {
			query = withVectors
		}
		u.locate(index)
		locations[i] = u.location
	}
	var answer struct{ Docs []fetched }
	body := `{"docs":[{` + strings.Join(locations, "},{") + `}]}`
	err := m.catalog.searcher.call(ctx, http.MethodPost, "/_mget"+query, body, &answer)
	for _, doc := range answer.Docs {
		delete(doc.Source, inferenceFields) // the server would reuse them for a changed text
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the documents to update: %w", err)
	case len(answer.Docs) != len(updates):
		return nil, fmt.Errorf("requested %d documents, but the server returned %d", len(updates), len(answer.Docs))
	case m.verify != nil:
		return answer.Docs, m.verify(ctx)
	}
	return answer.Docs, nil
}

// merge is one call of [merger.send].
type merge struct {
	*merger
	piece *bulk.Piece
	// readSize falls if the stored documents are large.
	readSize int
	// failure says why records are left unanswered.
	failure error
}

// round makes one read and one write.
func (m *merge) round(ctx context.Context, updates []*update) error {
	docs, err := m.read(ctx, updates)
	if errors.As(err, new(*json.SyntaxError)) && len(updates) > 1 { // the client cuts a long answer off
		m.readSize = len(updates) / 2
		return nil
	}
	if err != nil {
		return err
	}
	var body []byte
	var written []*update
	for i, u := range updates {
		if len(body) >= int(m.writer.settings.MaxBytes) {
			m.readSize = i
			break
		}
		if m.prepare(u, &docs[i]) {
			body = u.appendWrite(body, docs[i].Source, m.writer.settings)
			written = append(written, u)
		}
	}
	if len(written) == 0 {
		return nil
	}
	outcomes, err := m.writer.post(ctx, body, len(written))
	if err != nil {
		return err
	}
	for i, u := range written {
		m.finish(u, outcomes[i])
	}
	return nil
}

// prepare tells whether the update's next patch can be applied to what was read.
func (m *merge) prepare(u *update, doc *fetched) bool {
	switch {
	case doc.Error != nil && doc.Error.blamesIndex():
		m.answer(u, 1, m.writer.judge([]byte(u.index), &outcome{Error: doc.Error}))
	case doc.Error != nil:
		m.answer(u, 1, fmt.Errorf("reading a document to update: %w", doc.Error))
	case doc.Found && doc.Source == nil:
		m.answer(u, 1, errors.New("the server returned a document without its _source"))
	case doc.Found:
		u.version = doc.Version
	}
	for len(u.patches) > 0 {
		lack := u.patches[0].check(doc.Source)
		if lack == nil {
			return true
		}
		if next := &u.patches[0]; doc.Source == nil && next.IsUpdate && m.incomplete.addRowless(u.address, m.piece.ID(next.record), next.Unchanged[0]) {
			m.answer(u, 1, nil)
			continue
		}
		m.answer(u, 1, m.incomplete.judge(u.address, lack))
	}
	return false
}

// finish takes the server's answer to the write of an update.
func (m *merge) finish(u *update, o *outcome) {
	if o.Error.isConflict() {
		u.version, _ = o.Error.storedVersion() // 0 conflicts again
		u.conflicts++
		if u.conflicts == maxOvertaken {
			m.answer(u, 1, bulk.Judged(bulk.Busy, o.Error))
		}
		return
	}
	result := m.writer.judge([]byte(u.index), o)
	switch verdict := bulk.VerdictOf(result); {
	case result == nil:
		m.incomplete.resolve(u.address)
		m.answer(u, u.together, nil)
	case u.together > 1 && (verdict == bulk.Rejected || verdict == bulk.Unexplained):
		u.together /= 2
	default:
		m.answer(u, 1, result)
	}
}

// answer marks the next records of an update. If one must come again, the later ones wait for it.
func (m *merge) answer(u *update, records int, result error) {
	for _, p := range u.patches[:records] {
		if failure := mark(m.piece, p.record, result); failure != nil {
			m.failure = graver(m.failure, failure)
			u.patches = nil
			return
		}
	}
	u.advance(records)
}
