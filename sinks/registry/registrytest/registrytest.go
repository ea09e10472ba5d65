// Package registrytest provides schemas, records and an in-process schema registry for tests. The
// code that encodes the records is independent of Forebay's decoders.
package registrytest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Schema is a schema as the registry's API has it.
type Schema struct {
	Type       string      `json:"schemaType,omitempty"`
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// Reference names a schema that another one needs.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Registry is an http.Handler that serves schemas. The zero value is empty and ready.
type Registry struct {
	// Requests counts all requests. If Status is not 0, every request gets that HTTP status.
	Requests, Status atomic.Int64

	mu       sync.Mutex
	ids      int
	versions map[string]int
	byPath   sync.Map
}

type versioned struct {
	Schema
	Version int `json:"version"`
}

// Add registers the next version of a subject, and returns its id.
func (r *Registry) Add(subject string, s Schema) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.versions == nil {
		r.versions = map[string]int{}
	}
	r.ids++
	r.versions[subject]++
	r.byPath.Store(fmt.Sprint("/schemas/ids/", r.ids), s)
	r.byPath.Store(fmt.Sprintf("/subjects/%s/versions/%d", subject, r.versions[subject]), s)
	r.byPath.Store(fmt.Sprintf("/schemas/ids/%d/versions", r.ids), []Reference{{Subject: subject, Version: r.versions[subject]}})
	numbers := make([]int, r.versions[subject])
	for i := range numbers {
		numbers[i] = i + 1
	}
	r.byPath.Store("/subjects/"+subject+"/versions", numbers)
	r.byPath.Store("/subjects/"+subject+"/versions/latest", versioned{s, r.versions[subject]})
	return r.ids
}

func (r *Registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.Requests.Add(1)
	s, known := r.byPath.Load(request.URL.Path)
	switch status := int(r.Status.Load()); {
	case status != 0:
		http.Error(w, "you sent "+request.Header.Get("Authorization"), status)
	case !known:
		http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
	default:
		_ = json.NewEncoder(w).Encode(s)
	}
}

// Frame puts the header of the wire format before a payload.
func Frame(id int, payload ...byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)
}

// Avro encodes a value by the last of the schemas. The others are those that it refers to.
func Avro(tb testing.TB, id int, value any, schemas ...string) []byte {
	tb.Helper()
	var cache avro.SchemaCache
	var schema *avro.Schema
	for _, text := range schemas {
		var err error
		schema, err = cache.Parse(text)
		check(tb, err)
	}
	payload, err := schema.Encode(value)
	check(tb, err)
	return Frame(id, payload...)
}

// Protobuf encodes a message of the file main.proto from its JSON. Its indexes are the path to the
// message. Without any, it is the first message.
func Protobuf(tb testing.TB, id int, files map[string]string, document string, indexes ...int) []byte {
	tb.Helper()
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}
	compiled, err := (&protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}).Compile(tb.Context(), "main.proto")
	check(tb, err)
	var descriptor protoreflect.MessageDescriptor
	messages, data := compiled[0].Messages(), binary.AppendVarint(Frame(id), int64(len(indexes)))
	descriptor = messages.Get(0)
	for _, i := range indexes {
		descriptor, data = messages.Get(i), binary.AppendVarint(data, int64(i))
		messages = descriptor.Messages()
	}
	message := dynamicpb.NewMessage(descriptor)
	check(tb, protojson.Unmarshal([]byte(document), message))
	data, err = proto.MarshalOptions{}.MarshalAppend(data, message)
	check(tb, err)
	return data
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
