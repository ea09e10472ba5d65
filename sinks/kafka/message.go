package kafka

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/registry"
)

const (
	// headerPrefix begins the name of a column that sets one header.
	headerPrefix = "header."
	// maxTimestamp lies in the year 2262. The library counts in nanoseconds.
	maxTimestamp = math.MaxInt64 / 1_000_000
)

// message is a record as Kafka gets it. It borrows its bytes from the record and the builder.
type message struct {
	kgo.Record
	// partition is the one that the mapping or the settings demand, or -1.
	partition int32
	// size is that of a Kafka record batch with only this record, before compression.
	size int
	// limit is the size that its topic allows after compression.
	limit int
}

// builder turns the rows of the mapping into messages.
type builder struct {
	cfg   *Settings
	byKey kgo.TopicPartitioner
	// These are indexes of columns. -1 means that the mapping has no such column.
	topic, partition, key, timestamp, headers int
	single                                    []headerColumn
	names                                     []string
	// timeRules is set if the column timestamp takes what any column for times takes. Otherwise it
	// takes only milliseconds.
	timeRules *sinks.Rules

	message message
	// text holds the bytes that the message does not share with its record.
	text []byte
}

// headerColumn is a column that sets one header.
type headerColumn struct {
	key   string
	index int
}

// newBuilder checks the columns of the mapping. The error joins one for each problem.
func newBuilder(cfg *Settings, mapper sinks.Mapper) (*builder, error) {
	b := &builder{
		cfg: cfg, byKey: javaPartitioner(), text: make([]byte, 0, 256),
		topic: -1, partition: -1, key: -1, timestamp: -1, headers: -1, names: sinks.Columns(mapper),
	}
	var errs []error
	for i, column := range mapped.Describe(mapper).Columns {
		name, kind, want := column.Name, column.Kind, ""
		switch name {
		case "topic":
			b.topic = i
			want = colkind.String.Name()
		case "partition":
			b.partition = i
			want = colkind.Int.Name()
		case "key":
			b.key = i
		case "timestamp":
			b.timestamp = i
			if rules := sinks.RulesOf(mapper, i); rules != (sinks.Rules{}) || isInstant(kind) {
				b.timeRules = &rules
			} else {
				want = colkind.Int.Name()
			}
		case "headers":
			b.headers = i
			if kind != colkind.JSON.Name() {
				want = colkind.String.Name()
			}
		default:
			key, ok := strings.CutPrefix(name, headerPrefix)
			if !ok {
				errs = append(errs, fmt.Errorf("mapping column %q is not supported by the Kafka sink: expected topic, partition, key, timestamp, headers or header.NAME; "+
					"to set the message value, use mapping.value", name))
			}
			b.single = append(b.single, headerColumn{key, i})
		}
		if want != "" && kind != colkind.Any.Name() && kind != want {
			errs = append(errs, fmt.Errorf("mapping column %q returns %s, expected %s", name, kind, want))
		}
	}
	return b, errors.Join(errs...)
}

// isInstant reports whether a mapping's column of this kind stores a point in time.
func isInstant(kind string) bool {
	switch colkind.Of(kind) {
	case colkind.Millis, colkind.Micros:
		return true
	case colkind.Unknown, colkind.Any, colkind.Bool, colkind.Int32, colkind.Int, colkind.Uint,
		colkind.Float, colkind.Decimal, colkind.SizedDecimal, colkind.String, colkind.UUID,
		colkind.Bytes, colkind.JSON, colkind.Date, colkind.Clock, colkind.Interval, colkind.Local,
		colkind.RecordTime, colkind.Array:
		return false
	}
	return false
}

// build returns the message of a row. It is valid until the next call, and no longer than the row.
// An error is the reason to refuse the record.
func (b *builder) build(row *sinks.Row) (*message, error) {
	if err := b.setColumns(row); err != nil {
		return nil, err
	}
	m, rec := &b.message, row.Record
	m.Key, m.Value, b.text = rec.Key, row.Value, b.text[:0]
	if b.key >= 0 {
		m.Key = b.bytesOf(row.Columns[b.key])
	}
	if err := b.setTopic(row); err != nil {
		return nil, err
	}
	if err := b.setPartition(row); err != nil {
		return nil, err
	}
	if err := b.setTimestamp(row); err != nil {
		return nil, err
	}
	if err := b.setHeaders(row); err != nil {
		return nil, err
	}
	m.size = sizeOf(&m.Record)
	return m, nil
}

// setColumns fills Row.Columns from the cells, if the row has those.
func (b *builder) setColumns(row *sinks.Row) error {
	if len(row.Cells) > 0 {
		row.Columns = row.Columns[:0]
	}
	for i, v := range row.Cells {
		if i == b.timestamp && b.timeRules != nil && !v.IsNil() {
			if err := typed.Convert(&typed.Type{Class: typed.Time}, b.timeRules, &v); err != nil {
				return fmt.Errorf("column %q: %w", b.names[i], err)
			}
			v = typed.Value{Class: typed.Int, Int: v.Time().UnixMilli()}
		}
		switch {
		case v.Class == typed.Unchanged:
			return fmt.Errorf("the change event omits the unchanged value of column %q: set REPLICA IDENTITY FULL on the source table", b.names[i])
		case v.Class == typed.Float && (math.IsNaN(v.Float) || math.IsInf(v.Float, 0)):
			return fmt.Errorf("column %q is %v, which is not a finite number: use string(…) to write it as text", b.names[i], v.Float)
		}
		row.Columns = append(row.Columns, v.Plain())
	}
	return nil
}

// cell returns the value of a column, or nil if the mapping lacks it.
func cell(row *sinks.Row, index int) any {
	if index < 0 {
		return nil
	}
	return row.Columns[index]
}

func wrongCell(column string, value any, want string) error {
	shown := record.Shorten(fmt.Sprintf("%#v", value), 300)
	return fmt.Errorf("column %q returned %s, expected %s", column, record.Private(shown), want)
}

func (b *builder) setTopic(row *sinks.Row) error {
	v := cell(row, b.topic)
	b.message.Topic = b.cfg.Topic
	if v == nil {
		return nil
	}
	name, _ := v.(string)
	if !validTopic(name) {
		return wrongCell("topic", v, "a topic name: "+topicRule)
	}
	b.message.Topic = name
	return nil
}

func (b *builder) setPartition(row *sinks.Row) error {
	m, v := &b.message, cell(row, b.partition)
	n, whole := v.(int64)
	switch {
	case whole && n >= 0 && n <= math.MaxInt32:
		m.partition = int32(n)
	case v != nil:
		return wrongCell("partition", v, "a partition number or nil")
	case b.cfg.Partition == keep:
		m.partition = row.Record.Partition
	default:
		m.partition = -1
	}
	return nil
}

func (b *builder) setTimestamp(row *sinks.Row) error {
	ms := row.Record.Timestamp
	if b.timestamp >= 0 {
		switch v := row.Columns[b.timestamp].(type) {
		case nil:
			ms = time.Now().UnixMilli()
		case int64:
			ms = v
		default:
			return wrongCell("timestamp", v, "a Unix timestamp in milliseconds or nil")
		}
	}
	if ms < -1 || ms > maxTimestamp { // Kafka uses -1 for a record without a timestamp
		return fmt.Errorf("the record's timestamp %s is outside the years 1970 to 2262", record.Private(strconv.FormatInt(ms, 10)))
	}
	b.message.Timestamp = time.UnixMilli(ms)
	return nil
}

func (b *builder) setHeaders(row *sinks.Row) error {
	m, rec := &b.message, row.Record
	m.Headers = m.Headers[:0]
	add := func(key string, value []byte) {
		m.Headers = append(m.Headers, kgo.RecordHeader{Key: key, Value: value})
	}
	if b.headers < 0 {
		for _, h := range rec.Headers {
			if !m.outdates(h.Key, rec) {
				add(string(h.Key), h.Value)
			}
		}
	} else if v := row.Columns[b.headers]; v != nil && !b.addJSON(v, add) {
		return wrongCell("headers", v, `JSON such as [["k","v"]] or {"k":"v"}, or nil`)
	}
	for _, column := range b.single {
		m.Headers = slices.DeleteFunc(m.Headers, func(h kgo.RecordHeader) bool { return h.Key == column.key })
		if v := row.Columns[column.index]; v != nil {
			add(column.key, b.bytesOf(v))
		}
	}
	if b.cfg.OriginHeaders {
		if receiver := rec.Receiver(); receiver != record.DefaultReceiver {
			add("forebay.receiver", b.claim(append(b.text, receiver...)))
		}
		add("forebay.topic", b.claim(append(b.text, rec.SourceTopic()...)))
		add("forebay.partition", b.claim(strconv.AppendInt(b.text, int64(rec.Partition), 10)))
		add("forebay.offset", b.claim(strconv.AppendInt(b.text, rec.Offset, 10)))
	}
	return nil
}

// outdates tells whether a header of rec names the schema of a key or value that m has replaced.
// Consumers would decode the new bytes with that schema.
func (m *message) outdates(header []byte, rec *record.Record) bool {
	switch string(header) {
	case registry.KeyHeader:
		return !bytes.Equal(m.Key, rec.Key)
	case registry.ValueHeader:
		return !bytes.Equal(m.Value, rec.Value)
	}
	return false
}

// addJSON adds the headers of a list of pairs, or of an object. It tells whether v is either.
func (b *builder) addJSON(v any, add func(key string, value []byte)) bool {
	text, _ := v.(string)
	var pairs [][]*string
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		var object map[string]*string
		if json.Unmarshal([]byte(text), &object) != nil {
			return false
		}
		for _, key := range slices.Sorted(maps.Keys(object)) {
			pairs = append(pairs, []*string{&key, object[key]})
		}
	} else if json.Unmarshal([]byte(text), &pairs) != nil {
		return false
	}
	for _, pair := range pairs {
		switch {
		case len(pair) != 2 || pair[0] == nil:
			return false
		case pair[1] == nil:
			add(*pair[0], nil)
		default:
			add(*pair[0], b.bytesOf(*pair[1]))
		}
	}
	return true
}

// bytesOf converts the value of a column. Numbers and bools become text.
func (b *builder) bytesOf(v any) []byte {
	switch v := v.(type) {
	case nil:
		return nil
	case []byte:
		return v
	case string:
		return b.claim(append(b.text, v...))
	case float64:
		return b.claim(strconv.AppendFloat(b.text, v, 'f', -1, 64))
	}
	return b.claim(fmt.Append(b.text, v))
}

// claim takes b.text with something appended, and returns the appended part. That is never nil.
func (b *builder) claim(grown []byte) []byte {
	part := grown[len(b.text):len(grown):len(grown)]
	b.text = grown
	return part
}
