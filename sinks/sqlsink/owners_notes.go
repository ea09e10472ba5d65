package sqlsink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"forebay/sinks"
)

// This file stores the notes with which gateways divide the tables of a pattern among themselves.
// They are rows of the ledger, under targets that no table can have. DESIGN.md has the formats.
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
	// Key is the key of the owner's share. The note is void once that share is deleted.
	Key string `json:"key"`
	// Pending has the ends of the former owner that some lane has yet to adopt.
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

// seqOfName is the seq of the notes about a table or a topic. It ignores case, as some databases do.
func seqOfName(name string) uint64 {
	sum := sha256.Sum256([]byte(LowerASCII(name)))
	return binary.BigEndian.Uint64(sum[:]) >> 1
}

// scope is the log_id of a share's notes. It stays the same when the sink is renamed.
func (s share) scope() string { return Digest(LowerASCII(s.key), s.gateway) }

// notePlace is the primary key of a note.
type notePlace struct {
	target, scope string
	lane          uint32
	seq           uint64
}

func (lg *ledger) scope() string { return share{key: lg.key, gateway: lg.id.Gateway}.scope() }

func placeOfTable(name string) notePlace {
	return notePlace{target: targetTables, seq: seqOfName(name)}
}

func (lg *ledger) placeOfRelease(topic string) notePlace {
	return notePlace{targetReleased, lg.scope(), lg.id.Lane, seqOfName(topic)}
}

// at returns the ledger that contains a note.
func (lg *ledger) at(place notePlace) *ledger {
	notes := lg.notesOf(place.lane)
	notes.key, notes.id.LogID = place.target, place.scope
	return notes
}

// putNote needs a lock that keeps other writers of the note out.
func putNote[T tableNote | topicNote | openingNote](ctx context.Context, tx Querier, lg *ledger, place notePlace, content T) error {
	text, _ := json.Marshal(content) // cannot fail for these types
	notes := lg.at(place)
	notes.id.Sink = string(text)
	return notes.replaceRow(ctx, tx, place.seq)
}

func (lg *ledger) deleteNote(ctx context.Context, tx Querier, place notePlace) error {
	return lg.at(place).deleteRow(ctx, tx, place.seq)
}

// storedNote is a note with the columns of its row.
type storedNote[T any] struct {
	content    T
	lane, term uint64
	gateway    string
}

// readNotesAbout returns the notes of a target and scope in all lanes. name selects those about one
// table or topic, and "" selects all.
func readNotesAbout[T any](ctx context.Context, tx Querier, st store, target, scope, name string) ([]storedNote[T], error) {
	query, args := `SELECT lane, term, gateway, sink FROM `+st.own("ledger")+` WHERE target = ? AND log_id = ?`, []any{target, scope}
	if name != "" {
		query, args = query+` AND seq = ?`, append(args, int64(seqOfName(name)))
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

// readTableNotes returns the note of one table, or with "" those of all tables.
func (st store) readTableNotes(ctx context.Context, tx Querier, name string) (notes []tableNote, err error) {
	stored, err := readNotesAbout[tableNote](ctx, tx, st, targetTables, "", name)
	for _, n := range stored {
		n.content.gateway = n.gateway
		notes = append(notes, n.content)
	}
	return notes, err
}

// openings is what the notes under targetOpened say about a share.
type openings struct {
	// terms has the term in which each lane was last opened by a version that claims tables.
	terms map[uint64]uint64
	// lanes is the number of lanes in the share's log, or 0 if it is unknown.
	lanes uint64
}

func (st store) readOpenings(ctx context.Context, tx Querier, of share) (openings, error) {
	notes, err := readNotesAbout[openingNote](ctx, tx, st, targetOpened, of.scope(), "")
	o, newest := openings{terms: map[uint64]uint64{}}, uint64(0)
	for _, n := range notes {
		o.terms[n.lane] = n.term
		if n.term >= newest { // only an adoption changes the number of lanes, and it raises all terms
			o.lanes, newest = n.content.Lanes, n.term
		}
	}
	return o, err
}

// readRelease returns where a share has stopped in a topic. It returns nil unless all lanes of the
// share have released the topic.
func (st store) readRelease(ctx context.Context, tx Querier, of share, topic string) (sinks.TopicEnds, error) {
	opened, err := st.readOpenings(ctx, tx, of)
	if err != nil {
		return nil, err
	}
	notes, err := readNotesAbout[topicNote](ctx, tx, st, targetReleased, of.scope(), topic)
	ends, lanes := sinks.TopicEnds{}, uint64(0)
	for _, n := range notes {
		if uint64(n.content.Lanes) == opened.lanes {
			ends.Merge(n.content.Ends)
			lanes++
		}
	}
	if lanes == 0 || lanes < opened.lanes {
		return nil, err
	}
	return ends, err
}
