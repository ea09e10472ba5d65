// Package tablefile reads the files of an Iceberg table: manifest lists, manifests, data files and
// position delete files. It determines which deletes apply to each data file, and never writes.
//
// An [Inventory] keeps a bounded list of main's files in memory, for upserts and compaction.
// [Store.Scan] streams the files instead, so that an audit can read a table of any size.
package tablefile

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/warehouse"
)

// Storage accesses a table's files by location. [warehouse.Files] implements it.
type Storage interface {
	Create(ctx context.Context, location string) (warehouse.File, error)
	Put(ctx context.Context, location string, content []byte) error
	Get(ctx context.Context, location string) ([]byte, error)
	Open(ctx context.Context, location string) (content readback.Content, size int64, err error)
	OpenRanges(ctx context.Context, location string, size int64) (readback.Content, error)
	Delete(ctx context.Context, location string) error
	Close()
}

// Store reads the files of one table, and caches the entries of its manifests. The methods that
// build an inventory or use the cache must be called from one goroutine at a time. All others are safe
// for concurrent use.
type Store struct {
	Storage
	pool  *fanout.Pool
	cache listings
}

// NewStore returns a store that overlaps its requests within the limits of pool.
func NewStore(files Storage, pool *fanout.Pool) *Store {
	return &Store{Storage: files, pool: pool}
}

// DropCache frees the cached entries of all manifests.
func (s *Store) DropCache() { s.cache = listings{} }

// Manifests reads the manifest list of main. It returns nil if the table has no snapshot.
func (s *Store) Manifests(ctx context.Context, v *state.View) ([]iceberg.ManifestFile, error) {
	main := v.Main()
	if main == nil {
		return nil, nil
	}
	content, err := s.Get(ctx, main.ManifestList)
	if err != nil {
		return nil, fmt.Errorf("reading the manifest list: %w", err)
	}
	all, err := iceberg.ReadManifestList(bytes.NewReader(content))
	if err != nil {
		return nil, fmt.Errorf("decoding the manifest list %s: %w", main.ManifestList, err)
	}
	for _, m := range all { // format 2 cannot say "unknown", and readers would skip the manifest
		if min(m.AddedDataFiles(), m.ExistingDataFiles()) < 0 || min(m.AddedRows(), m.ExistingRows()) < 0 {
			return nil, datafile.Unfit(errors.New("the table has format version 1 manifests without file and row counts; rewrite them, for example with rewrite_manifests in Spark"))
		}
	}
	return all, nil
}

// CountLive returns the number of entries in a manifest that are not deleted.
func CountLive(m iceberg.ManifestFile) int { return int(m.AddedDataFiles() + m.ExistingDataFiles()) }
