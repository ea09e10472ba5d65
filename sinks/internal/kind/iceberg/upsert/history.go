package upsert

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/parquet"
)

// IsHistory tells whether files have the row of a delete event, or several rows of one key. It
// reads them once. Of more than maxHashes rows, it compares a random share of the keys.
func IsHistory(ctx context.Context, pool *fanout.Pool, files []File, keys *rowkey.Keys) (bool, error) {
	opID, opAt := keys.OpID(), len(keys.KeyIDs())
	schema, err := keys.KeySchema(opID)
	if err != nil {
		return false, err
	}
	seen := sample{seed: maphash.MakeSeed()}
	deletes := false
	var mu sync.Mutex
	add := func(row *parquet.StoredRow) {
		mu.Lock()
		defer mu.Unlock()
		if opID != 0 {
			op, _ := row.Plain(opAt)
			deletes = deletes || string(op) == string(sinks.OpDelete)
		}
		if key, ok := keys.StoredKey(row); ok {
			seen.add(key)
		}
	}
	err = fanout.Each(ctx, pool, files, fanout.Small, func(_ int, f File) error {
		isDeleted, err := f.Deleted(ctx)
		if err != nil {
			return err
		}
		return f.ReadKeys(ctx, schema, func(row *parquet.StoredRow) error {
			if !isDeleted(row.Position) {
				add(row)
			}
			return nil
		})
	})
	if err != nil {
		return false, err
	}
	return deletes || seen.hasRepeats(), nil
}

// sample keeps the hashes that have none of the bits of mask. With a new seed, a collision of two
// keys does not come again.
type sample struct {
	seed   maphash.Seed
	mask   uint64
	hashes []uint64
	// repeats is true once a hash was there twice.
	repeats bool
}

func (s *sample) add(key []byte) {
	hash := maphash.Bytes(s.seed, key)
	if s.repeats || hash&s.mask != 0 {
		return
	}
	s.hashes = append(s.hashes, hash)
	if len(s.hashes) >= maxHashes && !s.hasRepeats() {
		s.mask = s.mask<<2 | 3
		s.hashes = slices.DeleteFunc(s.hashes, func(h uint64) bool { return h&s.mask != 0 })
	}
}

func (s *sample) hasRepeats() bool {
	count := len(s.hashes)
	slices.Sort(s.hashes)
	s.hashes = slices.Compact(s.hashes)
	s.repeats = s.repeats || len(s.hashes) < count
	return s.repeats
}
