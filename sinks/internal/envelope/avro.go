package envelope

import (
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// afterMember is the member of a change event that has the new row.
const afterMember = "after"

// Avro receives a decoded key or value. A struct is given as the fields that a scan of Kafka Connect's
// JSON for it would find, which spares writing and scanning most of that JSON.
type Avro struct {
	// JSON is appended to. It receives the whole value unless IsStruct is true.
	JSON []byte
	// Scanner reads the values that are written as JSON first.
	Scanner *jsonscan.Scanner
	// Fields is appended to if IsStruct is true.
	Fields   []typed.Field
	IsStruct bool
	// Open names a member, or is "". If that member is a struct, its fields are appended to Opened,
	// its value in Fields is an empty object, and IsOpened is true.
	Open     string
	Opened   []typed.Field
	IsOpened bool
}

// ReadAvro decodes Avro with a *registry.Schema. It is like that schema's AppendConnect, but gives a record as
// fields. Package registry sets it, because a method would expose [Avro] to other modules forever.
var ReadAvro func(schema AvroSchema, into *Avro, payload string) (*Schema, error)

// AvroSchema stands for *registry.Schema, whose package imports this one.
type AvroSchema interface {
	AppendConnect(dst []byte, payload string) ([]byte, *Schema, error)
}

// openAvro is open for Avro. The result's avro is false if the data has another format.
func (r *Reader) openAvro(dst *[]typed.Field, data []byte, isKey bool) (p payload, err error) {
	a := &r.avro
	*a = Avro{JSON: r.made, Scanner: &r.scanner, Fields: (*dst)[:0]}
	if r.Debezium && !isKey {
		a.Open, a.Opened = afterMember, r.row[:0]
	}
	schema, err := r.Avro(a, data, isKey)
	if schema == nil || err != nil {
		return payload{avro: err != nil}, err
	}
	p = payload{schema: schema, wrapped: true, avro: true, hasAfter: a.IsOpened}
	doc := r.keep(a.JSON)
	if a.IsOpened {
		r.row = a.Opened
	}
	if a.IsStruct {
		*dst = a.Fields
	} else if p.null, err = r.object(dst, doc); err != nil {
		p.plain, _ = r.scanner.Value(doc)
	}
	return p, err
}
