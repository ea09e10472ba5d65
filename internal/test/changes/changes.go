// Package changes generates random changes to a table, for tests of upserts. The table has the key
// column id, and the columns region, n and body.
package changes

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Message is the key and the value of a record.
type Message struct {
	ID         int
	Key, Value []byte
}

// row holds JSON texts.
type row struct{ region, n, body string }

// Source is the table. One goroutine uses it.
type Source struct {
	// Flawed adds records that an upsert refuses.
	Flawed bool

	random *rand.Rand
	keys   int
	rows   map[int]row
}

// NewSource returns an empty table, whose ids stay below keys.
func NewSource(random *rand.Rand, keys int) *Source {
	return &Source{random: random, keys: keys, rows: map[int]row{}}
}

func (s *Source) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func (s *Source) drawRow() row {
	r := row{
		region: []string{`"eu"`, `"us"`, `"a/é"`, "null"}[s.random.IntN(4)],
		n:      fmt.Sprint(s.random.IntN(20) - 10),
		body:   fmt.Sprintf(`"né%d"`, s.random.Uint32()),
	}
	if s.oneIn(8) {
		r.n = "null"
	}
	if s.oneIn(8) {
		r.body = "null"
	}
	return r
}

// Plain returns a flat object that may lack fields, or a nil value. It leaves the table as it is,
// because the effect depends on the sink's settings.
func (s *Source) Plain() []Message {
	id := s.random.IntN(s.keys)
	m := Message{ID: id, Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	if s.oneIn(6) {
		return []Message{m}
	}
	r := s.drawRow()
	if s.Flawed && s.oneIn(15) {
		r.n = `"many"`
	}
	m.Value = fmt.Appendf(nil, `{"id":%d,"n":%s`, id, r.n)
	for _, field := range []string{`,"region":` + r.region, `,"body":` + r.body} {
		if !s.oneIn(3) {
			m.Value = append(m.Value, field...)
		}
	}
	if torn := s.Flawed && s.oneIn(30); !torn {
		m.Value = append(m.Value, '}')
	}
	return []Message{m}
}

// Debezium changes one row, and returns the events that PostgreSQL's connector sends for that.
func (s *Source) Debezium() []Message {
	id, other := s.random.IntN(s.keys), s.random.IntN(s.keys)
	old, exists := s.rows[id]
	_, taken := s.rows[other]
	switch {
	case s.Flawed && s.oneIn(30):
		return []Message{event(id, "t", "null", "null")}
	case !exists:
		return []Message{s.write(id, "c", s.drawRow(), false)}
	case s.oneIn(6):
		return s.delete(id)
	case !taken && s.oneIn(3): // the new key has no row that could give an unchanged value
		return append(s.delete(id), s.write(other, "c", old, s.Flawed && s.oneIn(2)))
	case s.oneIn(2):
		r := s.drawRow()
		r.body = old.body
		return []Message{s.write(id, "u", r, true)}
	}
	return []Message{s.write(id, "u", s.drawRow(), false)}
}

func (s *Source) write(id int, op string, r row, toasted bool) Message {
	s.rows[id] = r
	if toasted {
		r.body = `"__debezium_unavailable_value"`
	}
	return event(id, op, "null", r.object(id))
}

// delete may leave out the tombstone, or the event as Kafka's compaction does.
func (s *Source) delete(id int) []Message {
	delete(s.rows, id)
	deleted := event(id, "d", row{"null", "null", "null"}.object(id), "null")
	tombstone := Message{ID: id, Key: deleted.Key}
	return [][]Message{{deleted, tombstone}, {deleted}, {tombstone}}[s.random.IntN(3)]
}

// Rows returns the table as sorted JSON arrays.
func (s *Source) Rows() (all []string) {
	for id, r := range s.rows {
		all = append(all, fmt.Sprintf("[%d, %s, %s, %s]", id, r.region, r.n, r.body))
	}
	slices.Sort(all)
	return all
}

func (r row) object(id int) string {
	return fmt.Sprintf(`{"id":%d,"region":%s,"n":%s,"body":%s}`, id, r.region, r.n, r.body)
}

const (
	idSchema  = `{"type":"int64","optional":false,"field":"id"}`
	keySchema = `{"type":"struct","name":"shop.Key","fields":[` + idSchema + `]}`
	rowSchema = `"type":"struct","optional":true,"name":"shop.Value","fields":[` + idSchema +
		`,{"type":"string","optional":true,"field":"region"},{"type":"int32","optional":true,"field":"n"},{"type":"string","optional":true,"field":"body"}]`
	eventSchema = `{"type":"struct","name":"shop.Envelope","fields":[{` + rowSchema + `,"field":"before"},{` + rowSchema + `,"field":"after"},` +
		`{"type":"struct","fields":[{"type":"string","field":"table"}],"field":"source"},{"type":"string","field":"op"}]}`
)

func event(id int, op, before, after string) Message {
	return Message{
		ID:    id,
		Key:   fmt.Appendf(nil, `{"schema":%s,"payload":{"id":%d}}`, keySchema, id),
		Value: fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,"source":{"table":"orders"},"op":%q}}`, eventSchema, before, after, op),
	}
}
