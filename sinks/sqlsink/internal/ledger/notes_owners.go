package ledger

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Gateways use the following notes to divide the tables of a pattern among themselves. The notes
// are rows of the ledger, under target names that no sink's table can have. DESIGN.md describes
// their formats.
const (
	// targetTables has a tableNote for each table.
	targetTables = "forebay_tables"
	// targetOpened has a note for each lane of a share, with the term of its latest opening.
	targetOpened = "forebay_opened"
	// targetEarlier has a topicNote for each topic that a share received before it claimed tables.
	targetEarlier = "forebay_earlier"
	// targetReleased has a topicNote for each topic that a lane of a share has finished.
	targetReleased = "forebay_released"
)

// tableNote names the owner of a table.
type tableNote struct {
	Table string `json:"table"`
	// Topic is the topic whose release also releases the table.
	Topic string `json:"topic"`
	// Key is the key of the owner's share. The note no longer applies once that share is deleted.
	Key string `json:"key"`
	// Pending lists the offsets at which the former owner stopped, as long as some lane has yet to
	// adopt them.
	Pending sinks.TopicEnds `json:"pending,omitempty"`

	gateway string
}

// belongsTo reports whether the share has written the note.
func (n tableNote) belongsTo(s share) bool { return s.key == n.Key && s.gateway == n.gateway }

// topicNote describes a topic of a share. Only a release has Lanes and Ends.
type topicNote struct {
	Topic string          `json:"topic"`
	Lanes uint32          `json:"lanes,omitempty"`
	Ends  sinks.TopicEnds `json:"ends,omitempty"`
}

// openingNote is the text of a note under targetOpened.
type openingNote struct {
	Lanes uint64 `json:"lanes"`
}

// seqOfName returns the seq of the notes about a table or a topic. It ignores case, as some
// databases do.
func seqOfName(name string) uint64 {
	sum := sha256.Sum256([]byte(sqlmodel.LowerASCII(name)))
	return binary.BigEndian.Uint64(sum[:]) >> 1
}

// scope returns the log_id of a share's notes. It stays the same when the sink is renamed.
func (s share) scope() string { return sqlmodel.Digest(sqlmodel.LowerASCII(s.key), s.gateway) }

// ownShare returns the share of the lane's sink.
func (lg *Lane) ownShare() share { return share{key: lg.key, gateway: lg.id.Gateway} }

// noteText encodes the content of a note.
func noteText[T tableNote | topicNote | openingNote | sourceNote](content T) string {
	text, _ := json.Marshal(content) // cannot fail for these types
	return string(text)
}

// putTable makes the lane's share the owner of a table.
func (n LaneNotes) putTable(ctx context.Context, tx sqlmodel.Querier, note tableNote) error {
	return n.replace(ctx, tx, rowKey{target: targetTables, seq: seqOfName(note.Table)}, noteText(note))
}

// putOpening records the lane's term, and the number of lanes in its log.
func (n LaneNotes) putOpening(ctx context.Context, tx sqlmodel.Querier, lanes uint32) error {
	key := rowKey{target: targetOpened, logID: n.lane.ownShare().scope(), lane: n.lane.id.Lane}
	return n.replace(ctx, tx, key, noteText(openingNote{Lanes: uint64(lanes)}))
}

// putEarlierTopic records that the lane's share received a topic before it claimed tables.
func (n LaneNotes) putEarlierTopic(ctx context.Context, tx sqlmodel.Querier, topic string) error {
	key := rowKey{target: targetEarlier, logID: n.lane.ownShare().scope(), seq: seqOfName(topic)}
	return n.replace(ctx, tx, key, noteText(topicNote{Topic: topic}))
}

func (n LaneNotes) keyOfRelease(topic string) rowKey {
	return rowKey{target: targetReleased, logID: n.lane.ownShare().scope(), lane: n.lane.id.Lane, seq: seqOfName(topic)}
}

// putRelease records that the lane has finished a topic.
func (n LaneNotes) putRelease(ctx context.Context, tx sqlmodel.Querier, release topicNote) error {
	return n.replace(ctx, tx, n.keyOfRelease(release.Topic), noteText(release))
}

// deleteRelease withdraws the lane's release of a topic.
func (n LaneNotes) deleteRelease(ctx context.Context, tx sqlmodel.Querier, topic string) error {
	return n.delete(ctx, tx, n.keyOfRelease(topic))
}

// deleteReleases withdraws the release of a topic in all lanes of a share.
func (n Notes) deleteReleases(ctx context.Context, tx sqlmodel.Querier, of share, topic string) error {
	return tx.Exec(ctx, `DELETE FROM `+n.table()+` WHERE target = ? AND log_id = ? AND seq = ?`,
		targetReleased, of.scope(), int64(seqOfName(topic)))
}

// freeTableSQL returns the statement with which an operator removes the owner of a table.
func (n Notes) freeTableSQL(note tableNote) string {
	return fmt.Sprintf("DELETE FROM %s WHERE (target = '%s' AND seq = %d) OR (target = '%s' AND seq = %d)",
		n.store.ownForOperator("ledger"), targetTables, seqOfName(note.Table), targetEarlier, seqOfName(note.Topic))
}

// storedNote is a note with the columns of its row.
type storedNote[T any] struct {
	content    T
	lane, term uint64
	gateway    string
}

// readNotesAbout returns the notes of a target and scope in all lanes. name selects the notes about
// one table or topic, and an empty name selects all notes.
func readNotesAbout[T any](ctx context.Context, tx sqlmodel.Querier, from Notes, target, scope, name string) ([]storedNote[T], error) {
	query := `SELECT lane, term, gateway, sink FROM ` + from.table() + ` WHERE target = ? AND log_id = ?`
	args := []any{target, scope}
	if name != "" {
		query = query + ` AND seq = ?`
		args = append(args, int64(seqOfName(name)))
	}
	rows, err := tx.Query(ctx, query, args...)
	notes := make([]storedNote[T], len(rows))
	for i, row := range rows {
		n := &notes[i]
		n.gateway = row[2]
		if err := numbers(row, &n.lane, &n.term); err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(row[3]), &n.content); err != nil {
			return nil, errDamagedNote(target, err)
		}
	}
	return notes, err
}

func errDamagedNote(target string, err error) error {
	return fmt.Errorf("a row of forebay_ledger with the target %s is damaged: %w; restore that table from a backup", target, err)
}

// readTableNotes returns the note of one table, or the notes of all tables if name is empty.
func (n Notes) readTableNotes(ctx context.Context, tx sqlmodel.Querier, name string) (notes []tableNote, err error) {
	stored, err := readNotesAbout[tableNote](ctx, tx, n, targetTables, "", name)
	for _, row := range stored {
		row.content.gateway = row.gateway
		notes = append(notes, row.content)
	}
	return notes, err
}

// earlierTopics returns a share's note about one earlier topic, or all such notes if topic is
// empty.
func (n Notes) earlierTopics(ctx context.Context, tx sqlmodel.Querier, of share, topic string) ([]storedNote[topicNote], error) {
	return readNotesAbout[topicNote](ctx, tx, n, targetEarlier, of.scope(), topic)
}

// releases returns the releases of one topic by the lanes of a share, or those of all topics if
// topic is empty.
func (n Notes) releases(ctx context.Context, tx sqlmodel.Querier, of share, topic string) ([]storedNote[topicNote], error) {
	return readNotesAbout[topicNote](ctx, tx, n, targetReleased, of.scope(), topic)
}

// openings is what the notes under targetOpened say about a share.
type openings struct {
	// terms has the term in which each lane was last opened by a version that claims tables.
	terms map[uint64]uint64
	// lanes is the number of lanes in the share's log, or 0 if it is unknown.
	lanes uint64
}

func (n Notes) readOpenings(ctx context.Context, tx sqlmodel.Querier, of share) (openings, error) {
	notes, err := readNotesAbout[openingNote](ctx, tx, n, targetOpened, of.scope(), "")
	o := openings{terms: map[uint64]uint64{}}
	newest := uint64(0)
	for _, note := range notes {
		o.terms[note.lane] = note.term
		if note.term >= newest { // only an adoption changes the number of lanes, and it raises all terms
			o.lanes = note.content.Lanes
			newest = note.term
		}
	}
	return o, err
}

// readRelease returns the offsets at which a share stopped in a topic. It returns nil unless all
// lanes of the share have released the topic.
func (n Notes) readRelease(ctx context.Context, tx sqlmodel.Querier, of share, topic string) (sinks.TopicEnds, error) {
	opened, err := n.readOpenings(ctx, tx, of)
	if err != nil {
		return nil, err
	}
	notes, err := n.releases(ctx, tx, of, topic)
	ends := sinks.TopicEnds{}
	lanes := uint64(0)
	for _, note := range notes {
		if uint64(note.content.Lanes) == opened.lanes {
			ends.Merge(note.content.Ends)
			lanes++
		}
	}
	if lanes == 0 || lanes < opened.lanes {
		return nil, err
	}
	return ends, err
}

// eachTableNote calls each for every claimed table whose owner still exists. It does nothing unless
// the sink has a pattern.
func (n Notes) eachTableNote(ctx context.Context, stream Streamer, each func(tableNote, share)) error {
	if n.store.layout.Pattern == nil {
		return nil
	}
	query := `SELECT s.target, s.gateway, s.sink, l.sink FROM ` + n.table() + ` l JOIN ` + n.store.own("sinks") + ` s ON s.gateway = l.gateway
		WHERE l.target = '` + targetTables + `'`
	return stream(ctx, query, func(values []typed.Value) error {
		owner := shareOf(values)
		note := tableNote{gateway: owner.gateway}
		if err := json.Unmarshal(values[3].Bytes, &note); err != nil {
			return errDamagedNote(targetTables, err)
		}
		if note.belongsTo(owner) {
			each(note, owner)
		}
		return nil
	})
}
