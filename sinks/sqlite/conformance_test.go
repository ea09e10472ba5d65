package sqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"unicode/utf8"

	"go.uber.org/goleak"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// world is one destination with its faults.
type world struct {
	mu    sync.Mutex
	fault *sinktest.Fault
	dead  bool
}

func (w *world) point(life *bool) func(context.Context, string) error {
	return func(_ context.Context, step string) error {
		w.mu.Lock()
		if w.dead || !*life {
			w.mu.Unlock()
			return sinktest.ErrCrashed
		}
		f := w.fault
		if f == nil || f.Point != step {
			w.mu.Unlock()
			return nil
		}
		w.fault = nil
		if f.Kind == sinktest.Crash {
			w.dead, *life = true, false
		}
		w.mu.Unlock()
		close(f.Reached)
		switch f.Kind {
		case sinktest.Crash:
			return sinktest.ErrCrashed
		case sinktest.Hang: // like a system call, which knows no context
			<-f.Release
		}
		return sinktest.ErrInjected
	}
}

// patientSink is a sink whose Close waits for a busy disk.
type patientSink struct{ *Sink }

func (p patientSink) Close() error { return closeAndWait(p.Sink) }

func harness(t testing.TB) *sinktest.Harness {
	path, w := dbPath(t), &world{}
	return &sinktest.Harness{
		Kind:     Kind(),
		Variants: 2,
		Make: func(t testing.TB, variant int) sinks.Sink {
			cfg := Config{Path: path, Table: "raw", Create: true}
			if variant == 1 {
				cfg.Mapper = program(t, `topic=topic`, `partition=partition`, `offset=offset`, `timestamp=timestamp`,
					`key=key == nil ? nil : bytes(key)`, `value=value == nil ? nil : bytes(value)`, `headers=toJSON(headers)`)
			}
			s := newSink(t, cfg)
			w.mu.Lock()
			w.dead, w.fault = false, nil
			w.mu.Unlock()
			life := true
			s.point = w.point(&life)
			return patientSink{s}
		},
		Read: func(t testing.TB) []sinktest.Seen { return readRaw(t, path) },
		Copy: func(t testing.TB) func(testing.TB) {
			kept := path + ".copy"
			rename(t, path, kept, copyFile)
			return func(t testing.TB) {
				t.Helper()
				rename(t, path, path+".newer", os.Rename)
				rename(t, kept, path, os.Rename)
			}
		},
		TakeAway: func(t testing.TB) func(testing.TB) {
			rename(t, path, path+".away", os.Rename)
			return func(t testing.TB) {
				t.Helper()
				if found, _ := filepath.Glob(path + "*"); len(found) != len(databaseFiles(t, path+".away")) {
					t.Errorf("in the place of the database there is something new: %q", found)
				}
				rename(t, path+".away", path, os.Rename)
			}
		},
		Points: []sinktest.Point{
			{Name: "begin"}, {Name: "look"}, {Name: "rows"}, {Name: "ledger"}, {Name: "commit"}, {Name: "committed", Durable: true},
		},
		Inject: func(f *sinktest.Fault) {
			w.mu.Lock()
			w.fault = f
			w.mu.Unlock()
		},
		Refused: func(r *record.Record) { r.Headers = []record.Header{{Key: []byte("k"), Value: []byte{0xff}}} },
		Takes: func(r *record.Record) bool {
			for _, h := range r.Headers {
				if !utf8.Valid(h.Key) || !utf8.Valid(h.Value) {
					return false
				}
			}
			return true
		},
		// Lower terms are refused. But a delivery holds the database's only write lock, so a new
		// leader cannot open in its middle, as the suite needs. The TestDeposedLeader tests cover
		// fencing instead.
		Fences: false,
	}
}

// databaseFiles are the database and its side files.
func databaseFiles(t testing.TB, path string) (suffixes []string) {
	t.Helper()
	for _, suffix := range []string{"", "-wal", "-shm"} {
		if _, err := os.Stat(path + suffix); err == nil {
			suffixes = append(suffixes, suffix)
		}
	}
	if len(suffixes) == 0 {
		t.Errorf("there is no %s", path)
	}
	return suffixes
}

// rename moves or copies a database.
func rename(t testing.TB, from, to string, how func(from, to string) error) {
	t.Helper()
	for _, suffix := range databaseFiles(t, from) {
		if err := how(from+suffix, to+suffix); err != nil {
			t.Error(err)
		}
	}
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, content, 0o600)
	}
	return err
}

// readRaw reads the table back as records.
func readRaw(t testing.TB, path string) []sinktest.Seen {
	t.Helper()
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	rows, err := db.QueryContext(t.Context(), `SELECT topic, partition, offset, timestamp, key IS NULL, key, value IS NULL, value, headers FROM raw ORDER BY rowid`)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = rows.Close() }()
	var seen sinktest.Seen
	for rows.Next() {
		var r record.Record
		var noKey, noValue bool
		var heads []byte
		if err := rows.Scan(&r.Topic, &r.Partition, &r.Offset, &r.Timestamp, &noKey, &r.Key, &noValue, &r.Value, &heads); err != nil {
			t.Fatal(err)
		}
		r.Key, r.Value = present(r.Key, noKey), present(r.Value, noValue)
		var pairs [][2]*string
		if err := json.Unmarshal(heads, &pairs); err != nil {
			t.Fatal(err)
		}
		for _, p := range pairs {
			h := record.Header{Key: []byte(*p[0])}
			if p[1] != nil {
				h.Value = []byte(*p[1])
			}
			r.Headers = append(r.Headers, h)
		}
		seen.Records = append(seen.Records, r)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	if seen.Records == nil {
		return nil
	}
	return []sinktest.Seen{seen}
}

// present turns the driver's nil for an empty blob back into empty bytes.
func present(b []byte, null bool) []byte {
	if b == nil && !null {
		return []byte{}
	}
	return b
}

func TestConformance(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	t.Run("suite", func(t *testing.T) { sinktest.Run(t, harness) })
}
