// Package catalogtest provides an in-process Iceberg REST catalog for tests. It checks commit
// requirements in the same way as a real catalog, and has a hook for injecting faults. The tests of
// package catalog run against both this catalog and a real one.
//
// Its tables are stored in a temporary directory. All methods are safe for concurrent use.
package catalogtest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// Server is a running catalog.
type Server struct {
	// URL is the value for the key catalog.
	URL string
	// Dir holds the tables' files.
	Dir string

	routes *http.ServeMux
	hook   atomic.Pointer[Hook]

	mu         sync.Mutex
	namespaces map[string]bool
	// tables holds JSON, so that a failed commit and a test cannot change a table by accident.
	tables map[string][]byte
}

// Hook stands between a request and the catalog. apply lets the catalog handle the request. The
// hook may call it at once, never, or after it has returned. The result is [Pass], [HangUp], or a
// status to answer with.
type Hook func(r *http.Request, apply func()) int

const (
	// Pass sends the catalog's answer. It applies the request if the hook has not.
	Pass = 0
	// HangUp closes the connection without an answer.
	HangUp = -1
)

// IsCommit tells whether a request is a commit.
func IsCommit(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables/")
}

// New starts an empty catalog, which ends with the test.
func New(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{Dir: tb.TempDir(), routes: http.NewServeMux(), namespaces: map[string]bool{}, tables: map[string][]byte{}}
	s.routes.HandleFunc("GET /v1/config", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"defaults":{},"overrides":{"prefix":"test"}}`)
	})
	s.routes.HandleFunc("POST /v1/test/namespaces", s.createNamespace)
	s.routes.HandleFunc("POST /v1/test/namespaces/{namespace}/tables", s.createTable)
	s.routes.HandleFunc("GET /v1/test/namespaces/{namespace}/tables", s.listTables)
	s.routes.HandleFunc("/v1/test/namespaces/{namespace}/tables/{table}", s.serveTable)
	server := httptest.NewServer(s)
	tb.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// SetHook replaces the hook. nil removes it. The hook may call the server's methods.
func (s *Server) SetHook(hook Hook) { s.hook.Store(&hook) }

// Table returns a copy of a table such as "db.events", or nil.
func (s *Server) Table(name string) *catalog.Metadata {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.read(name)
}

// SetTable replaces a table, as a restored backup would. nil drops it.
func (s *Server) SetTable(name string, m *catalog.Metadata) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write(name, m)
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	own, answer := r.Clone(r.Context()), httptest.NewRecorder()
	own.Body, r.Body = io.NopCloser(bytes.NewReader(body)), io.NopCloser(bytes.NewReader(body))
	apply := sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.routes.ServeHTTP(answer, own)
	})
	verdict := Pass
	if hook := s.hook.Load(); hook != nil && *hook != nil {
		verdict = (*hook)(r, apply)
	}
	switch verdict {
	case Pass:
		apply()
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w)
	case HangUp:
		panic(http.ErrAbortHandler)
	default:
		Refuse(w, verdict, "a fault of the test")
	}
}

// Refuse answers with an error in the form of the specification.
func Refuse(w http.ResponseWriter, code int, message string) {
	w.WriteHeader(code)
	fmt.Fprintf(w, `{"error":{"message":%q,"type":"RESTException","code":%d}}`, message, code)
}

func decode(w http.ResponseWriter, r *http.Request, request any) bool {
	err := json.NewDecoder(r.Body).Decode(request)
	if err != nil {
		Refuse(w, http.StatusBadRequest, err.Error())
	}
	return err == nil
}

// listTables answers with one table on each page.
func (s *Server) listTables(w http.ResponseWriter, r *http.Request) {
	for _, name := range slices.Sorted(maps.Keys(s.tables)) {
		table, isInNamespace := strings.CutPrefix(name, namespaceOf(r)+".")
		if isInNamespace && table > r.FormValue("pageToken") {
			fmt.Fprintf(w, `{"identifiers":[{"namespace":[%q],"name":%q}],"next-page-token":%[2]q}`, namespaceOf(r), table)
			return
		}
	}
	fmt.Fprint(w, `{"identifiers":[]}`)
}

func namespaceOf(r *http.Request) string {
	return strings.ReplaceAll(r.PathValue("namespace"), "\x1f", ".")
}

func (s *Server) createNamespace(w http.ResponseWriter, r *http.Request) {
	var request struct{ Namespace []string }
	if !decode(w, r, &request) {
		return
	}
	name := strings.Join(request.Namespace, ".")
	if s.namespaces[name] {
		Refuse(w, http.StatusConflict, "Namespace already exists: "+name)
	}
	s.namespaces[name] = true
}

func (s *Server) createTable(w http.ResponseWriter, r *http.Request) {
	var request struct {
		catalog.NewTable
		Name string
	}
	if !decode(w, r, &request) {
		return
	}
	name := namespaceOf(r) + "." + request.Name
	request.Location = cmp.Or(request.Location, "file://"+s.Dir+"/"+strings.ReplaceAll(name, ".", "/"))
	switch m, err := newMetadata(request.NewTable); {
	case err != nil:
		Refuse(w, http.StatusBadRequest, err.Error())
	case !s.namespaces[namespaceOf(r)]:
		Refuse(w, http.StatusNotFound, "Namespace does not exist: "+namespaceOf(r))
	case s.read(name) != nil:
		Refuse(w, http.StatusConflict, "Table already exists: "+name)
	default:
		s.write(name, m)
		fmt.Fprintf(w, `{"metadata":%s}`, s.tables[name])
	}
}

func (s *Server) serveTable(w http.ResponseWriter, r *http.Request) {
	name := namespaceOf(r) + "." + r.PathValue("table")
	switch {
	case s.tables[name] == nil:
		Refuse(w, http.StatusNotFound, "Table does not exist: "+name)
	case r.Method == http.MethodDelete:
		s.write(name, nil)
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Query().Get("snapshots") == "refs":
		m, named := s.read(name), map[int64]bool{}
		for _, ref := range m.Refs {
			named[ref.SnapshotID] = true
		}
		m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s catalog.Snapshot) bool { return !named[s.ID] })
		_ = json.NewEncoder(w).Encode(map[string]*catalog.Metadata{"metadata": m})
	case r.Method == http.MethodGet || s.commit(w, r, name):
		fmt.Fprintf(w, `{"metadata":%s}`, s.tables[name])
	}
}

func (s *Server) commit(w http.ResponseWriter, r *http.Request, name string) bool {
	var request struct {
		Requirements []catalog.Requirement
		Updates      []catalog.Update
	}
	if !decode(w, r, &request) {
		return false
	}
	m := s.read(name)
	for _, requirement := range request.Requirements {
		if !holds(m, requirement) {
			Refuse(w, http.StatusConflict, "Requirement failed: "+requirement.Type)
			return false
		}
	}
	for _, u := range request.Updates {
		if err := update(m, u); err != nil {
			Refuse(w, http.StatusBadRequest, err.Error())
			return false
		}
	}
	s.write(name, m)
	return true
}

func (s *Server) read(name string) (m *catalog.Metadata) {
	if text := s.tables[name]; text != nil {
		if err := json.Unmarshal(text, &m); err != nil {
			panic(err)
		}
	}
	return m
}

func (s *Server) write(name string, m *catalog.Metadata) {
	if m == nil {
		delete(s.tables, name)
		return
	}
	text, err := json.Marshal(m)
	if err != nil {
		panic(err)
	}
	s.tables[name] = text
}
