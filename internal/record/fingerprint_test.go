package record_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
)

func fingerprinted() []record.Record {
	return []record.Record{
		{Topic: "clicks", Offset: 41, Timestamp: 5, Value: []byte("first")},
		{Topic: "clicks", Offset: 43, Timestamp: 1700000000000, Key: []byte("k"), Value: []byte("v"), Headers: []record.Header{{Key: []byte("h")}}},
		{Topic: "views", Offset: 7, Timestamp: -1},
	}
}

func withFingerprints(t testing.TB) []byte {
	t.Helper()
	return record.NewSealer(record.None).SealWithFingerprints(runsOf(t, fingerprinted()))
}

// This also pins the hash. With another one, every partition would differ after an upgrade.
func TestGoldenWithFingerprints(t *testing.T) {
	const path = "testdata/block-v3.golden"
	records, block := fingerprinted(), withFingerprints(t)
	if *update {
		if err := os.WriteFile(path, block, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := os.ReadFile(path); err != nil || !bytes.Equal(block, kept) {
		t.Fatalf("the format changed without a new version (%v):\n%x\nwas\n%x", err, block, kept)
	}
	if got, err := decode(block, nil); err != nil || !cmp.Equal(records, got) {
		t.Errorf("records %+v, error %v", got, err)
	}
	n, _ := record.SummaryLength(block)
	want := []uint64{record.FingerprintOf(&records[1]).Hash, record.FingerprintOf(&records[2]).Hash}
	if sum, err := record.ParseSummary(block[:n]); err != nil || !cmp.Equal(want, sum.Hashes) {
		t.Errorf("hashes %x, want %x; error %v", sum.Hashes, want, err)
	}
	clear(block[n-record.HashBytes : n])
	for cut := range n + 1 {
		if _, err := record.ParseSummary(block[:cut]); err == nil {
			t.Errorf("%d bytes of a summary that ends in a hash of 0 were accepted", cut)
		}
	}
}

func TestAFingerprintCoversTimeKeyAndValue(t *testing.T) {
	var run record.Buffer
	seen := map[record.Fingerprint]bool{}
	a, b := []byte("a"), []byte("b")
	for _, rec := range []record.Record{{}, {Timestamp: 1}, {Key: a}, {Key: b}, {Value: a}, {Value: b}} {
		run.Reset("t", record.TopicID{}, 0, 0)
		for rec.Offset = range 2 {
			if err := run.Append(&rec); err != nil {
				t.Fatal(err)
			}
			got := run.Fingerprint()
			if seen[got] || got != record.FingerprintOf(&rec) {
				t.Errorf("%+v has %+v", rec, got)
			}
			seen[got] = true
		}
	}
}
