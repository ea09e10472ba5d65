package state

import (
	"bytes"
	"strings"
	"testing"

	"forebay/internal/record"
)

func fingerprinted(t testing.TB, size int, claims ...claim) []byte {
	t.Helper()
	return record.NewSealer(record.None).SealWithFingerprints(runsOf(t, size, claims))
}

// withFingerprints has one of offset 102 of t/0, and one of u/0.
func withFingerprints(t testing.TB) *log {
	t.Helper()
	l := newLog(t)
	l.ok(fingerprinted(t, 10, from("t", 0, 100, 3), from("u", 0, 0, 1)))
	l.cut()
	return l
}

func TestOnlyHolesKeepAFingerprint(t *testing.T) {
	advance := func(next int64, reason record.AdvanceReason) Advance {
		return Advance{At: at0, Advance: record.Advance{Topic: "t", TopicID: idA, Base: 103, Next: next, Reason: reason}}
	}
	for name, entry := range map[string]any{
		"holes":        advance(105, record.AdvanceControl),
		"skip":         advance(105, record.AdvanceSkipped),
		"expiry":       advance(105, record.AdvanceExpired),
		"truncation":   advance(101, record.AdvanceTruncated),
		"rewind":       Rewind{At: at0, Rewind: record.Rewind{Topic: "t", TopicID: idA, Base: 103, Next: 101}},
		"recreation":   TopicChange{At: at0, TopicChange: record.TopicChange{Topic: "t", Old: idA, New: idB}},
		"block of 0.3": small(t, from("t", 0, 103, 1)),
	} {
		t.Run(name, func(t *testing.T) {
			l := withFingerprints(t)
			want := l.s.Fingerprint("t", 0)
			if want.Offset != 102 || !want.Known() {
				t.Fatalf("the block leaves %+v", want)
			}
			if name != "holes" {
				want = record.Fingerprint{}
			}
			l.ok(entry)
			l.restart()
			if got, other := l.s.Fingerprint("t", 0), l.s.Fingerprint("u", 0); got != want || !other.Known() {
				t.Errorf("t/0 has %+v, want %+v; u/0 has %+v", got, want, other)
			}
		})
	}
}

func TestTheLastPartBringsTheFingerprint(t *testing.T) {
	l := withFingerprints(t)
	l.no(fingerprinted(t, 10, from("t", 0, 104, 1)), `the next offset of "t"/0 is 103`)
	for i, part := range record.Split(fingerprinted(t, record.MaxEntry, from("t", 0, 103, 2))) {
		if got := l.s.Fingerprint("t", 0); got.Offset != 102 {
			t.Errorf("before part %d: %+v", i, got)
		}
		allowed(t, v04, part)
		l.ok(part)
		l.restart()
	}
	l.cut()
	if got, read := l.s.Fingerprint("t", 0), l.read(2); got.Offset != 104 || len(read) != 2 {
		t.Errorf("fingerprint %+v after the records %v", got, read)
	}
}

func TestGoldenSnapshotWithFingerprints(t *testing.T) {
	l := withFingerprints(t)
	block, snapshot := l.entries[l.index-1], l.s.Marshal(nil)
	allowed(t, v04, block)
	allowed(t, v04, snapshot)
	if !bytes.Equal(snapshot, golden(t, "snapshot-fingerprints.bin", snapshot)) {
		t.Error("the format changed without a new version")
	}
	if _, detail := Describe(block); !strings.HasSuffix(detail, "u/0 0-0 (with fingerprints)") {
		t.Errorf("the block is described as %q", detail)
	}
}
