package opensearch

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"forebay/sinks/internal/bulk/bulktest"
)

const vectorMapping = `"mappings":{"properties":{
	"dense":{"type":"dense_vector","dims":3,"similarity":"l2_norm"},"sparse":{"type":"sparse_vector"},
	"parts":{"type":"nested","properties":{"v":{"type":"dense_vector","dims":3,"similarity":"l2_norm"}}}}}`

func (c cluster) keptVectors(t *testing.T) {
	c.Call(t, http.MethodPut, "/vectors", "{"+vectorMapping+"}")
	// The server maps a list of this many floats as a vector.
	guessed := `"guessed":[1.0` + strings.Repeat(",0.0", 127) + "]"
	vectors := []string{`"dense":[0.5,1.0,2.0]`, `"sparse":{"a":1.5}`, `"parts":[{"v":[3.0,2.0,1.0]}]`, guessed}
	theirs := "{" + strings.Join(vectors, ",") + "}"
	c.Call(t, http.MethodPut, "/vectors/_doc/1?refresh", theirs)
	c.Call(t, http.MethodPut, "/vectors/_doc/2", theirs) // is read from the translog
	deliver(t, c.keeping("vectors"), 1, `{"id":1,"price":12}`, `{"id":2,"price":12}`)
	c.Call(t, http.MethodPost, "/vectors/_refresh", "")
	for _, id := range []string{"1", "2"} {
		stored := string(c.Call(t, http.MethodGet, "/vectors/_doc/"+id+"?_source_exclude_vectors=false", ""))
		for _, member := range append(vectors, `"price":12`) {
			if !strings.Contains(stored, member) {
				t.Errorf("the document lacks %.40s: %s", member, stored)
			}
		}
	}
}

func (c cluster) auditOfVectors(t *testing.T) {
	const doc = `{"id":1,"n":1,"dense":[0.1234567891,1,2],"sparse":{"a":0.3},"parts":[{"v":[3,2,1]}]}`
	for _, absent := range []absence{reset, keep} {
		for excluded, uncompared := range map[bool]int{true: 1, false: 0} {
			s := c.into(fmt.Sprint("embedded-", absent, "-", excluded), "id")
			s.Absent = absent
			settings := `"settings":{"index.mapping.exclude_source_vectors":false},`
			if excluded {
				settings = ""
			}
			c.Call(t, http.MethodPut, "/"+s.Index, "{"+settings+vectorMapping+"}")
			b := deliver(t, s, 1, doc)
			bulktest.Equal(t, "unproved", len(finds(t, s, "equal", b)), uncompared)
			c.Call(t, http.MethodPost, "/"+s.Index+"/_update/1", `{"doc":{"n":2}}`)
			finds(t, s, "1000 changed", b)
		}
	}
}

func TestWhichIndexesOmitVectors(t *testing.T) {
	for _, c := range []struct {
		name, created, setting string
		want                   bool
	}{
		{name: "Elasticsearch 9.1", created: "9033000"},
		{name: "Elasticsearch 9.2", created: "9039001", want: true},
		{name: "turned off", created: "9039001", setting: "false"},
		{name: "turned on", created: "9033000", setting: "true", want: true},
		{name: "OpenSearch", created: "137267827"},
		{name: "a hidden version", want: true},
	} {
		var index indexInfo
		index.Settings.Created, index.Settings.ExcludesVectors = c.created, c.setting
		bulktest.Equal(t, c.name, index.omitsVectors(), c.want)
	}
}

// The server would reuse the embeddings of a semantic_text field even if its text has changed.
func TestInferredEmbeddingsAreNotWrittenBack(t *testing.T) {
	written := make(chan string, 1)
	s := defaults()
	s.Index, s.Key, s.Absent = "i", []string{"id"}, keep
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/":
			fmt.Fprint(w, `{"version":{"number":"9.2.0"}}`)
		case "/_mget":
			fmt.Fprint(w, `{"docs":[{"found":true,"_version":1,"_source":{"text":"old","_inference_fields":{"text":{}}}}]}`)
		case "/_bulk":
			body, _ := io.ReadAll(r.Body)
			_, doc, _ := strings.Cut(string(body), "\n")
			written <- doc
			fmt.Fprint(w, `{"items":[{"index":{"_index":"i","status":200}}]}`)
		default:
			fmt.Fprint(w, `{"i":{"settings":{"index.version.created":"9039001"}}}`)
		}
	})
	deliver(t, s, 1, `{"id":1,"text":"new"}`)
	bulktest.Equal(t, "document", <-written, `{"id":1,"text":"new"}`+"\n")
}
