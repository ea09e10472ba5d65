package registrytest

import (
	"math/big"
	"testing"
	"time"
)

// The Avro schemas of a shop. Version 2 of the order renames a field, widens one and adds three.
const (
	address = `{"type":"record","name":"Address","namespace":"shop","fields":[{"name":"city","type":"string"}]}`
	orderV1 = `{"type":"record","name":"Order","namespace":"shop","fields":[
		{"name":"id","type":"int"},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":22,"scale":2}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"remark","type":["null","string"],"default":null},
		{"name":"address","type":"shop.Address"}]}`
	orderV2 = `{"type":"record","name":"Order","namespace":"shop","fields":[
		{"name":"id","type":"long"},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":22,"scale":2}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"note","aliases":["remark"],"type":["null","string"],"default":null},
		{"name":"address","type":"shop.Address"},
		{"name":"due","type":{"type":"int","logicalType":"date"},"default":1},
		{"name":"token","type":["null",{"type":"string","logicalType":"uuid"}],"default":null},
		{"name":"seal","type":"bytes","default":"\u00ff"}]}`
)

const (
	moneyProto = `syntax = "proto3"; package shop; message Money { string currency = 1; int64 cents = 2; }`
	eventProto = `syntax = "proto3"; package shop;
import "money.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message Visit { string page = 1; }
message Till {
  message Payment {
    uint64 serial = 1;
    Money amount = 2;
    google.protobuf.Timestamp at = 3;
    google.protobuf.StringValue note = 4;
    Kind kind = 5;
    enum Kind { CASH = 0; CARD = 1; }
  }
}`
	reviewJSON = `{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","required":["stars"],"properties":{
		"stars":{"type":"integer"},
		"text":{"oneOf":[{"type":"null"},{"type":"string"}]},
		"at":{"$ref":"#/definitions/moment"},
		"tags":{"type":"array"}},
		"definitions":{"moment":{"type":"string","format":"date-time"}}}`
)

// Shop holds one record of each schema of a shop.
type Shop struct{ Key, OrderV1, OrderV2, Visit, Payment, Review []byte }

// The values of a [Shop], as toJSON(decode(value)) writes them.
const (
	OrderV1JSON = `{"address":{"city":"Köln"},"at":"2024-02-29T12:00:00.000001Z","id":1,"price":"-0.05","remark":"old"}`
	OrderV2JSON = `{"address":{"city":"Oslo"},"at":"1969-12-31T23:59:59.999999Z","due":"2024-03-01","id":9007199254740993,` +
		`"note":null,"price":"12345678901234567890.10","seal":"AAE=","token":"123e4567-e89b-12d3-a456-426614174000"}`
	VisitJSON   = `{"page":"home"}`
	PaymentJSON = `{"amount":{"cents":-250,"currency":"EUR"},"at":"2024-02-29T12:00:00.123456789Z","kind":"CASH","note":null,"serial":18446744073709551615}`
	ReviewJSON  = `{"at":"2024-02-29T13:00:00+01:00","stars":5,"tags":["a"]}`
)

// NewShop registers the subjects orders, events and reviews, and what they need.
func NewShop(tb testing.TB, add func(subject string, s Schema) (id int)) (s Shop) {
	tb.Helper()
	s.Key = Avro(tb, add("orders-key", Schema{Text: `{"type":"string"}`}), "customer-7", `"string"`)
	add("address", Schema{Text: address})
	needs := []Reference{{"shop.Address", "address", 1}}
	s.OrderV1 = Avro(tb, add("orders", Schema{Text: orderV1, References: needs}), map[string]any{
		"id": 1, "price": big.NewRat(-5, 100), "at": time.Date(2024, 2, 29, 12, 0, 0, 1000, time.UTC),
		"remark": "old", "address": map[string]any{"city": "Köln"},
	}, address, orderV1)
	price, _ := new(big.Rat).SetString("12345678901234567890.10")
	s.OrderV2 = Avro(tb, add("orders", Schema{Text: orderV2, References: needs}), map[string]any{
		"id": 1<<53 + 1, "price": price, "at": time.UnixMicro(-1), "note": nil, "address": map[string]any{"city": "Oslo"},
		"due": time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC), "token": "123e4567-e89b-12d3-a456-426614174000", "seal": []byte{0, 1},
	}, address, orderV2)

	add("money", Schema{Type: "PROTOBUF", Text: moneyProto})
	id := add("events", Schema{Type: "PROTOBUF", Text: eventProto, References: []Reference{{"money.proto", "money", 1}}})
	files := map[string]string{"main.proto": eventProto, "money.proto": moneyProto}
	s.Visit = Protobuf(tb, id, files, VisitJSON)
	s.Payment = Protobuf(tb, id, files, PaymentJSON, 1, 0)

	s.Review = Frame(add("reviews", Schema{Type: "JSON", Text: reviewJSON}), []byte(ReviewJSON)...)
	return s
}
