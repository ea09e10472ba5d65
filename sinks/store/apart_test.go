package store_test

import (
	"errors"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func apart(t testing.TB, files, state store.Store) *store.Sink {
	t.Helper()
	form, err := format.New(storetest.Split())
	must(t, err)
	return store.New(store.Config{Store: files, State: state, FolderKey: "dir", Format: form})
}

func TestTheStateMovesApart(t *testing.T) {
	files, state := storetest.NewMemory(), storetest.NewMemory()
	deliver(t, opened(t, files, parquet, 1, 1), 1, 1, 1)
	refused := func(state store.Store, says string) {
		t.Helper()
		if err := apart(t, files, state).Open(t.Context(), identity(2, 2)); err == nil || !strings.Contains(err.Error(), says) {
			t.Fatalf("got %v, want %q", err, says)
		}
	}
	refused(state, "move _forebay/ from dir to stateDir")
	storetest.Replace(t, state, storetest.Objects(t, files))
	refused(state, "move _forebay/ from dir to stateDir")
	for _, name := range storetest.Names(t, files, store.OwnFolder) {
		must(t, files.Delete(t.Context(), name))
	}
	refused(nil, "if you changed stateDir")
	refused(storetest.NewMemory(), "if you changed stateDir")
	sink := apart(t, files, state)
	must(t, sink.Open(t.Context(), identity(2, 2)))
	deliver(t, sink, 2, 2, 4)
	holds(t, files, 1, 4)
	tidy(t, state)
	if own := storetest.Names(t, files, "_"); len(own) > 0 {
		t.Errorf("beside the files: %v", own)
	}
}

// Two gateways open one empty folder, each with a state of its own. A third comes later.
func TestLogsThatShareAFolderLoseNothing(t *testing.T) {
	files, id, open := storetest.NewMemory(), identity(1, 1), map[string]*store.Sink{}
	for _, id.LogID = range []string{"one", "two"} {
		open[id.LogID] = apart(t, files, storetest.NewMemory())
		must(t, open[id.LogID].Open(t.Context(), id))
	}
	for log, sink := range open {
		b := batch(1, 1)
		b.LogID = log
		must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
	}
	if names := storetest.Names(t, files, ""); len(names) != 6 {
		t.Errorf("the folder has %v, want three files of each log", names)
	}
	if err := apart(t, files, storetest.NewMemory()).Open(t.Context(), identity(1, 1)); !errors.Is(err, sinks.ErrForeign) {
		t.Errorf("the third got %v", err)
	}
}
