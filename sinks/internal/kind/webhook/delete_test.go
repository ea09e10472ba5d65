package webhook

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

// restServer lists the requests that it has carried out. It heeds idempotency keys.
type restServer struct {
	url string

	mu sync.Mutex
	// statuses has the answer to a method, if it is not 200.
	statuses map[string]int
	keys     map[string]bool
	done     []string
}

func newRESTServer(t *testing.T) *restServer {
	s := &restServer{statuses: map[string]int{}, keys: map[string]bool{}}
	s.url = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		status := cmp.Or(s.statuses[r.Method], http.StatusOK)
		if key := r.Header.Get("Idempotency-Key"); status == http.StatusOK && !s.keys[key] {
			s.keys[key] = true
			s.done = append(s.done, strings.TrimSpace(r.Method+" "+r.RequestURI+" "+r.Header.Get("X-Who")+string(body)))
		}
		w.WriteHeader(status)
	})
	return s
}

func (s *restServer) settings(deletePath string) *Settings {
	settings := at(s.url + "/rows")
	settings.Format = array
	settings.DeleteURL = settings.URL + sinks.Secret(deletePath)
	settings.DeleteOnNil = true
	return settings
}

func noticesOf(sink sinks.Sink) string { return strings.Join(bulktest.Notices(sink), "\n") }

func TestDeletesKeepTheirPlace(t *testing.T) {
	const a, b = "DELETE /rows/a", "DELETE /rows/b%2Fc"
	for f, want := range map[format][]string{
		array:  {a, "POST /rows [1,2]", a, a, b, "POST /rows [3]"},
		jsonl:  {a, "POST /rows 1\n2", a, a, b, "POST /rows 3"},
		single: {a, "POST /rows 1", "POST /rows 2", a, a, b, "POST /rows 3"},
	} {
		server := newRESTServer(t)
		s := server.settings("/{key}")
		s.Format = f
		batch := bulktest.Batch(1, "nil a", "1", "2", "nil a", "nil a", "nil b/c", "nil ..", "3")
		refused := bulktest.Refused{6: "deleteURL: placeholder {key} is empty or consists only of dots"}
		for range 2 { // as after a restart
			bulktest.Deliver(t, bulktest.Open(t, s, nil), batch, refused)
			bulktest.Equal(t, "requests", server.done, want)
		}
		server.done = nil
		bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, nil)), batch, refused)
		bulktest.Equal(t, "requests after a rewind", server.done, want)
	}
}

func TestWhatADeleteNames(t *testing.T) {
	const event = `{"op":"d","before":{"id":7,"who":""},"after":null,"source":{}}`
	changes := func(columns ...sinks.Column) *sinks.Mapping {
		return &sinks.Mapping{Unwrap: "debezium", Columns: columns}
	}
	for name, c := range map[string]struct {
		mapping                         *sinks.Mapping
		path, key, value, want, refused string
	}{
		"an event":           {mapping: changes(), path: "/{column.id}", key: `{"id":7}`, value: event, want: "/7"},
		"one without a key":  {mapping: changes(), path: "/{column.id}", value: event, want: "/7"},
		"its tombstone":      {mapping: changes(), path: "/{column.id}", key: `{"id":7}`, want: "/7"},
		"a plain key":        {mapping: changes(), path: "/{column.id}?id={column.id}", key: "7", want: "/7?id=7"},
		"the key itself":     {mapping: changes(), path: "/{key}", key: "7", want: "/7"},
		"flattened":          {mapping: &sinks.Mapping{Unwrap: "debezium-flat"}, path: "/{column.id}", value: `{"id":7,"__deleted":"true"}`, want: "/7"},
		"fields":             {mapping: &sinks.Mapping{Fields: "json"}, path: "/{column.id}", key: "7", want: "/7"},
		"the mapping's nil":  {mapping: &sinks.Mapping{Value: "json(value).gone ? nil : value"}, path: "/{key}", key: "7", value: `{"gone":true}`, want: "/7"},
		"an expression":      {mapping: changes(sinks.Column{Name: "meta.id", Value: "row.id + 1"}), path: "/{meta.id}", key: `{"id":7}`, want: "/8"},
		"a header":           {mapping: changes(sinks.Column{Name: "header.X-Who", Value: "row.id"}), path: "/{column.id}", key: `{"id":7}`, want: "/7 7"},
		"a lacking header":   {mapping: changes(sinks.Column{Name: "header.X-Who", Value: "row.who"}), path: "/{column.id}", key: `{"id":7}`, refused: "has only a key"},
		"no part of the key": {mapping: changes(), path: "/{column.who}", key: `{"id":7}`, value: event, refused: "has no value"},
		"an empty query":     {path: "?id={key}", refused: "could remove other rows"},
	} {
		t.Run(name, func(t *testing.T) {
			server := newRESTServer(t)
			s := server.settings(c.path)
			s.DeleteOnNil = c.mapping == nil || c.mapping.Unwrap == ""
			rec := sinks.Record{Topic: "t", Key: []byte(c.key)}
			if c.value != "" {
				rec.Value = []byte(c.value)
			}
			want, refused := []string{"DELETE /rows" + c.want}, bulktest.Refused{}
			if c.refused != "" {
				want, refused = nil, bulktest.Refused{0: c.refused}
			}
			bulktest.Deliver(t, bulktest.Open(t, s, c.mapping), sinktest.NewBatch(1, 1, []sinks.Record{rec}), refused)
			bulktest.Equal(t, "requests", server.done, want)
		})
	}
}

func TestARowThatIsGoneCountsAsDeleted(t *testing.T) {
	server := newRESTServer(t)
	s := server.settings("/{key}")
	s.RefuseOn = []int{404, 410}
	sink := bulktest.Open(t, s, nil)
	for i, status := range []int{404, 410, 404} {
		server.statuses[http.MethodDelete] = status
		bulktest.Deliver(t, sink, bulktest.Batch(uint64(i+1), "nil a"), nil)
		bulktest.Equal(t, "a warning", strings.Contains(noticesOf(sink), "correct deleteURL"), i == 0)
	}
	bulktest.Equal(t, "preview", previewOf(t, sink, bulktest.Batch(1, "1", "nil a")), "1\nDELETE {key}=\"a\"\n")
}

func TestTheWarningAboutDeletesBelongsToOneURL(t *testing.T) {
	server := newRESTServer(t)
	wrong, right := server.settings("/secret-1/{key}"), server.settings("/secret-2/{key}")
	sink := bulktest.Open(t, wrong, nil)
	seq := uint64(0)
	respond := func(status int) {
		server.statuses[http.MethodDelete] = status
		seq++
		bulktest.Deliver(t, sink, bulktest.Batch(seq, "nil a"), nil)
	}
	warning := []notice.Code{notice.DeleteNotFound}
	respond(http.StatusNotFound)
	sink = bulktest.Restart(t, sink, wrong, nil)
	bulktest.Equal(t, "codes after a restart", bulktest.Codes(sink), warning)
	bulktest.Equal(t, "codes without deleteURL", bulktest.Codes(bulktest.Restart(t, sink, at(server.url), nil)), nil)
	if saved := fmt.Sprint(bulktest.NoticeSet(sink).Save()); strings.Contains(saved, "secret") {
		t.Errorf("the saved notices reveal the URL: %s", saved)
	}

	sink = bulktest.Restart(t, sink, right, nil)
	bulktest.Equal(t, "codes with another deleteURL", bulktest.Codes(sink), nil)
	respond(http.StatusOK)
	sink = bulktest.Restart(t, sink, right, nil)
	respond(http.StatusNotFound)
	bulktest.Equal(t, "codes after a success and a restart", bulktest.Codes(sink), nil)

	sink = bulktest.Restart(t, sink, wrong, nil)
	respond(http.StatusNotFound)
	bulktest.Equal(t, "codes after a success with another deleteURL", bulktest.Codes(sink), warning)
}

func TestADeleteIsRefusedOnlyByRefuseOn(t *testing.T) {
	server := newRESTServer(t)
	server.statuses[http.MethodDelete] = http.StatusBadRequest
	s := server.settings("/{key}")
	b := bulktest.Batch(1, "1", "nil a", "2")
	bulktest.Waits(t, bulktest.Open(t, s, nil), b, "refuseOn")
	bulktest.Equal(t, "requests", server.done, []string{"POST /rows [1]"})
	s.RefuseOn = []int{http.StatusBadRequest}
	bulktest.Deliver(t, bulktest.Open(t, s, nil), b, bulktest.Refused{1: "400"})
	bulktest.Equal(t, "requests", server.done, []string{"POST /rows [1]", "POST /rows [2]"})
}

// The DELETE that passes must not turn a wrong format into refusals either.
func TestADeleteIsRepeatedAfterALateWrite(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		server := newRESTServer(t)
		server.statuses[http.MethodPost] = http.StatusBadRequest
		s := server.settings("/{key}")
		sink := bulktest.Open(t, s, nil)
		b := bulktest.Batch(1, "nil z", "1", "nil a")
		bulktest.Waits(t, sink, b, "rejects every request")
		clear(server.statuses)
		if restarts {
			sink = bulktest.Open(t, s, nil)
		}
		bulktest.Deliver(t, sink, b, nil)
		bulktest.Equal(t, "requests", server.done, []string{"DELETE /rows/z", "DELETE /rows/a", "POST /rows [1]", "DELETE /rows/a"})
	}
}
