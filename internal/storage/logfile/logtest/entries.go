package logtest

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// MustClose closes a log.
func MustClose(t testing.TB, l io.Closer) {
	t.Helper()
	if err := l.Close(); err != nil {
		t.Fatalf("Close: %v", err)
	}
}

// Entry makes an entry whose data depends on its index and term.
func Entry(index, term uint64, size int) *raft.Log {
	data := bytes.Repeat(fmt.Appendf(nil, "%d/%d.", index, term), size/3+1)[:size]
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data}
}

// Entries makes a range of entries with Entry.
func Entries(from, to, term uint64, size int) []*raft.Log {
	var logs []*raft.Log
	for i := from; i <= to; i++ {
		logs = append(logs, Entry(i, term, size))
	}
	return logs
}

// MustStore stores one group of entries.
func MustStore(t testing.TB, l raft.LogStore, logs ...*raft.Log) {
	t.Helper()
	if err := l.StoreLogs(logs); err != nil {
		t.Fatalf("StoreLogs: %v", err)
	}
}

// Fill stores a range of entries, three at a time.
func Fill(t testing.TB, l raft.LogStore, from, to, term uint64, size int) {
	t.Helper()
	for from <= to {
		next := min(from+2, to)
		MustStore(t, l, Entries(from, next, term, size)...)
		from = next + 1
	}
}

// SameEntry returns an error if two entries differ.
func SameEntry(got, want *raft.Log) error {
	if got.Index != want.Index || got.Term != want.Term || got.Type != want.Type ||
		!bytes.Equal(got.Data, want.Data) || !bytes.Equal(got.Extensions, want.Extensions) || !got.AppendedAt.IsZero() {
		return fmt.Errorf("got entry %d of term %d with %d bytes, want %d of %d with %d",
			got.Index, got.Term, len(got.Data), want.Index, want.Term, len(want.Data))
	}
	return nil
}

// WantEntries requires that the log holds exactly this range of entries.
func WantEntries(t testing.TB, l raft.LogStore, from, to, term uint64, size int) {
	t.Helper()
	first, err := l.FirstIndex()
	if err != nil {
		t.Fatalf("FirstIndex: %v", err)
	}
	last, err := l.LastIndex()
	if err != nil {
		t.Fatalf("LastIndex: %v", err)
	}
	if first != from || last != to {
		t.Fatalf("log holds %d to %d, want %d to %d", first, last, from, to)
	}
	for i := from; i <= to && to > 0; i++ {
		var got raft.Log
		if err := l.GetLog(i, &got); err != nil {
			t.Fatalf("GetLog(%d): %v", i, err)
		}
		if err := SameEntry(&got, Entry(i, term, size)); err != nil {
			t.Fatal(err)
		}
	}
}
