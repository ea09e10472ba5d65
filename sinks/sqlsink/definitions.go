package sqlsink

import (
	"context"
	"errors"
	"sync"

	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/planning"
)

// maxCachedColumns bounds the columns of all definitions in one sink's cache.
const maxCachedColumns = 32 * maxTables

// errStale ends a pass that has relied on a cached definition which the database did not confirm.
var errStale = errors.New("the definition of a table has changed")

// Fingerprinter is an optional interface of a [Definer]. It lets the sink reuse table definitions
// across transactions. A fingerprint is a string that changes whenever the result of Describe would
// change. An empty fingerprint means that the definition must not be reused. Both methods are
// called in a transaction, and must lock their tables, as Describe does, before they read anything.
type Fingerprinter interface {
	// DescribeWithFingerprint is like Describe, but also returns the fingerprint. It reads the
	// fingerprint before the definition, so that a change in between makes the fingerprint outdated
	// rather than the definition.
	DescribeWithFingerprint(ctx context.Context, table string) (stored *Stored, fingerprint string, err error)
	// Fingerprints returns the current fingerprint of each table. It may fail if a table is missing
	// or locked. After an error, the caller must roll back the transaction.
	Fingerprints(ctx context.Context, tables []string) ([]string, error)
}

// cachedDefinition is a definition that an earlier transaction has read.
type cachedDefinition struct {
	table, fingerprint string
	// stored is shared by concurrent attempts, so it must not be modified.
	stored *Stored
}

// definitionCache holds the definitions of a sink's tables. It is safe for concurrent use.
type definitionCache struct {
	mu      sync.Mutex
	byTable map[string]cachedDefinition
	columns int
}

func (c *definitionCache) get(table string) (d cachedDefinition, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, found = c.byTable[table]
	return d, found
}

// put replaces the table's entry, or only removes the entry if d cannot be reused. It evicts
// arbitrary entries rather than the oldest, because batches visit their tables in cycles, so the
// oldest entry is the one that is needed next.
func (c *definitionCache) put(d cachedDefinition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(d.table)
	if d.stored == nil || len(d.stored.Columns) == 0 || d.fingerprint == "" {
		return
	}
	for table := range c.byTable {
		if c.columns+len(d.stored.Columns) <= maxCachedColumns {
			break
		}
		c.remove(table)
	}
	if c.byTable == nil {
		c.byTable = map[string]cachedDefinition{}
	}
	c.byTable[d.table] = d
	c.columns += len(d.stored.Columns)
}

func (c *definitionCache) remove(table string) {
	if d, found := c.byTable[table]; found {
		c.columns -= len(d.stored.Columns)
		delete(c.byTable, table)
	}
}

// cachingTx is a Tx whose Describe also stores the definition in a cache.
type cachingTx struct {
	Tx
	cache *definitionCache
}

func (tx cachingTx) Describe(ctx context.Context, table string) (*Stored, error) {
	fingerprinter, ok := tx.Tx.(Fingerprinter)
	if !ok {
		return tx.Tx.Describe(ctx, table)
	}
	stored, fingerprint, err := fingerprinter.DescribeWithFingerprint(ctx, table)
	if err != nil {
		return nil, err
	}
	tx.cache.put(cachedDefinition{table: table, fingerprint: fingerprint, stored: stored})
	return stored, nil
}

// bindCached binds a table to its cached definition, which verifyCached must confirm before any row
// is written or refused. It returns nil if the definition has to be read from the database, which
// includes every case in which the table would not accept the rows as it is.
func (p *pass) bindCached(ctx context.Context, name string) (*Table, error) {
	cached, found := p.sink.definitions.get(name)
	if !found || p.bypassesCache || p.incompatible[name] != nil {
		return nil, nil
	}
	var t *Table
	l := p.layout
	err := p.step(ctx, "table", func(ctx context.Context, tx Tx) (err error) {
		t, err = alter.BindUnverified(ctx, l, tx, name, cached.stored)
		return err
	})
	switch {
	case Misfit.Is(err), errors.Is(err, planning.ErrUndefined):
		return nil, nil
	case errors.Is(err, replica.ErrNoPrivilege): // the table may no longer have its constraints
		return nil, errStale
	case err != nil:
		return nil, err
	}
	p.unverified = append(p.unverified, cached)
	return t, nil
}

// verifyCached locks the tables that were bound since its last call, and returns errStale unless
// all of them still have their cached definitions. No write may be in progress.
func (p *pass) verifyCached(ctx context.Context) error {
	if len(p.unverified) == 0 {
		return nil
	}
	tables := make([]string, len(p.unverified))
	for i, cached := range p.unverified {
		tables[i] = cached.table
	}
	var current []string
	err := p.step(ctx, "verify", func(ctx context.Context, tx Tx) (err error) {
		current, err = tx.(Fingerprinter).Fingerprints(ctx, tables)
		if err != nil && !Lost.Is(err) && ctx.Err() == nil {
			return errStale // reading the tables one by one shows which of them is the cause
		}
		return err
	})
	if err != nil {
		return err
	}
	for i, cached := range p.unverified {
		if current[i] != cached.fingerprint {
			return errStale
		}
		p.sink.board.EndFixed(cached.table, cached.stored)
	}
	p.unverified = nil
	return nil
}
