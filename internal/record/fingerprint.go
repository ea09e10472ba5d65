package record

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// fingerprintVersion is the version of a block, and of its parts, whose summary ends with a hash
// for each span.
const fingerprintVersion = 3

// HashBytes is the size of a fingerprint's hash in a summary.
const HashBytes = 8

// Fingerprint tells whether an offset still holds the record that was read there. The zero value
// stands for no record.
type Fingerprint struct {
	Offset int64
	// Hash covers timestamp, key and value, and is never 0. Logs store it, so it must not change.
	Hash uint64
}

// Known reports whether f stands for a record.
func (f Fingerprint) Known() bool { return f.Hash != 0 }

// FingerprintOf returns a record's fingerprint.
func FingerprintOf(r *Record) Fingerprint {
	var head [16]byte
	binary.BigEndian.PutUint64(head[:], uint64(r.Timestamp))
	binary.BigEndian.PutUint64(head[8:], uint64(len(r.Key)))
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(head[:])
	_, _ = d.Write(r.Key)
	_, _ = d.Write(r.Value)
	return Fingerprint{Offset: r.Offset, Hash: max(1, d.Sum64())}
}

// Fingerprint returns that of the last record of a run that is not empty. It hashes a record only
// once.
func (r *Buffer) Fingerprint() Fingerprint {
	if !r.hashed.Known() || r.hashed.Offset != r.span.Last {
		w := wire{data: r.body, at: r.lastKey}
		key, value := w.nullable("key"), w.nullable("value")
		r.hashed = FingerprintOf(&Record{Offset: r.span.Last, Timestamp: r.lastTimestamp, Key: key, Value: value})
	}
	return r.hashed
}

// SealWithFingerprints is Seal for records from Kafka. The summary also gets the hash of each
// run's last record. Such a block needs Forebay 0.4.
func (s *Sealer) SealWithFingerprints(runs []*Buffer) []byte {
	return s.seal(runs, fingerprintVersion, nil)
}

// HasFingerprints reports whether an entry is a block or a part with [Summary.Hashes].
func HasFingerprints(entry []byte) bool { return hasVersion(entry, fingerprintVersion) }

func appendHashes(dst []byte, runs []*Buffer) []byte {
	for _, r := range runs {
		dst = binary.BigEndian.AppendUint64(dst, r.Fingerprint().Hash)
	}
	return dst
}

func parseHashes(w *wire, spans int) []uint64 {
	b := w.bytes(spans*HashBytes, "fingerprints")
	if w.err != nil {
		return nil
	}
	hashes := make([]uint64, spans)
	for i := range hashes {
		if hashes[i] = binary.BigEndian.Uint64(b[i*HashBytes:]); hashes[i] == 0 {
			w.fail("a fingerprint is 0")
		}
	}
	return hashes
}
