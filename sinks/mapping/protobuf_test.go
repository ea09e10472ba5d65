package mapping_test

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
)

const (
	allOfProto3 = `syntax = "proto3"; import "google/protobuf/struct.proto"; import "google/protobuf/duration.proto";
		import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; import "google/type/date.proto";
		message M { int32 a = 1; sint32 b = 2; uint32 c = 3; int64 d = 4; sint64 e = 5; uint64 f = 6; bool g = 7; E h = 8;
			sfixed32 i = 9; fixed32 j = 10; sfixed64 k = 11; fixed64 l = 12; float m = 13; double n = 14; string o = 15; bytes p = 16;
			repeated sint32 q = 17; repeated M r = 18; map<int32, string> s = 19; map<string, M> t = 20; M u = 21; optional int32 v = 22;
			oneof choice { string w = 23; M x = 24; } google.protobuf.Struct y = 25; google.protobuf.Duration z = 26;
			google.protobuf.Timestamp at = 27; google.protobuf.Int64Value wrapped = 28; google.type.Date day = 29; repeated double far = 3000;
			enum E { ZERO = 0; ONE = 1; } }`
	aProto3 = `{"a":-1,"b":-2,"c":4294967295,"d":"-4","e":"-5","f":"18446744073709551615","g":true,"h":7,"i":-9,"j":10,"k":"-11","l":"12",
		"m":1.1,"n":2.5,"o":"é","p":"AAE=","q":[-1,2],"r":[{"a":1},{}],"s":{"2":"x","10":""},"t":{"k":{"o":"v"},"":{}},"u":{"q":[3],"w":""},"v":0,
		"x":{"g":true},"y":{"k":[1,null,"t",{"b":false}]},"z":"-1.5s","at":"2024-02-29T12:00:00.120Z","wrapped":"0",
		"day":{"year":2024,"month":2,"day":29},"far":[0.5]}`
	dateProto   = `syntax = "proto3"; package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`
	allOfProto2 = `syntax = "proto2"; message M { required int32 a = 1; optional string b = 2 [default = "x"]; optional E c = 3 [default = TWO];
		repeated int32 d = 4; optional group Part = 5 { optional int32 e = 6; } map<bool, E> f = 7; optional float g = 8 [default = 1.1];
		optional bytes h = 9; enum E { ZERO = 0; TWO = 2; } }`
	aProto2 = `{"a":1,"d":[1,2],"part":{"e":3},"f":{"true":"TWO"}}`
)

// protobufOracle compares the fields of a message with the result of decode(value), which comes from
// the Protobuf library.
type protobufOracle struct {
	fields, library *mapping.Program
	// prefixes has the schema id and the message indexes of each schema, and payloads a message of it.
	prefixes, payloads [][]byte
}

func newProtobufOracle(tb testing.TB) *protobufOracle {
	s := newShop(tb)
	o := &protobufOracle{fields: s.program(ofRegistry), library: s.program(mapping.Config{Value: "toJSON(decode(value))"})}
	for _, c := range [][2]string{{allOfProto3, aProto3}, {allOfProto2, aProto2}} {
		id := s.Add(c[0][10:16], rt.Schema{Type: "PROTOBUF", Text: c[0]})
		files := map[string]string{"main.proto": c[0], "google/type/date.proto": dateProto}
		value, prefix := rt.Protobuf(tb, id, files, c[1]), rt.Frame(id, 0)
		o.prefixes, o.payloads = append(o.prefixes, prefix), append(o.payloads, value[len(prefix):])
	}
	return o
}

// compare tells whether the library has accepted the message. The fields may accept more: they do not
// check a value that a later one replaces, and toJSON refuses NaN.
func (o *protobufOracle) compare(t *testing.T, schema int, payload []byte) (accepted bool) {
	t.Helper()
	rec := record.Record{Value: append(append([]byte{}, o.prefixes[schema]...), payload...)}
	got, want := rowsText(t, o.fields, rec, sinks.Rows{}), rowsText(t, o.library, rec, sinks.Rows{})
	var gotTree, wantTree any
	if json.Unmarshal([]byte(want), &wantTree) != nil {
		return false
	}
	sameTime := cmp.Comparer(func(a, b string) bool {
		first, err1 := time.Parse(time.RFC3339Nano, a)
		second, err2 := time.Parse(time.RFC3339Nano, b)
		return a == b || (err1 == nil && err2 == nil && first.Equal(second))
	})
	if err := json.Unmarshal([]byte(got), &gotTree); err != nil || !cmp.Equal(gotTree, wantTree, sameTime) {
		t.Fatalf("the message %x gave\n%s, and the library\n%s", payload, got, want)
	}
	return true
}

// Joining parts of messages repeats fields, switches oneofs and merges nested messages.
func TestProtobufFieldsAgreeWithTheLibrary(t *testing.T) {
	o, random, accepted := newProtobufOracle(t), rand.New(rand.NewPCG(1, 2)), 0
	for i := range 3000 {
		whole := o.payloads[i%2]
		from := random.IntN(len(whole))
		payload := append(append([]byte{}, whole...), whole[from:from+random.IntN(len(whole)-from+1)]...)
		if i%3 == 0 {
			payload = append(payload[:len(whole)], whole...)
			payload[random.IntN(len(payload))] = byte(random.IntN(256))
		}
		if o.compare(t, i%2, payload) {
			accepted++
		}
	}
	if accepted < 300 {
		t.Errorf("only %d messages were valid", accepted)
	}
}

func FuzzProtobufFieldsAgreeWithTheLibrary(f *testing.F) {
	o := newProtobufOracle(f)
	for schema, payload := range o.payloads {
		f.Add(byte(schema), payload)
	}
	f.Fuzz(func(t *testing.T, schema byte, payload []byte) { o.compare(t, int(schema%2), payload) })
}
