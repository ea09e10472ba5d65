package mysql

import (
	"context"
	"regexp"
	"slices"

	"forebay/sinks/sqlsink"
)

// cachedTable is what a connection has last read about the sink's table. For a small batch, the
// queries of readDefinition cost MySQL more than all other statements.
type cachedTable struct {
	fingerprint fingerprint
	stored      *sqlsink.Stored
}

// fingerprint changes with a table's definition. It is zero if the server does not show that.
type fingerprint struct {
	create   string
	triggers bool
}

var nextID = regexp.MustCompile(`(?m)^(\) ENGINE=\w+) AUTO_INCREMENT=\d+`)

// definition is readDefinition with a cache. Tables that an expression names are not cached,
// because the foreign keys of other tables matter for them.
func (c *conn) definition(ctx context.Context, name string) (*sqlsink.Stored, error) {
	if name != c.settings.Table {
		return c.readDefinition(ctx, name)
	}
	before, err := c.fingerprint(ctx, name)
	if err != nil {
		return nil, err
	}
	if c.cached.stored != nil && c.cached.fingerprint == before {
		return cloneStored(c.cached.stored), nil
	}
	stored, err := c.readDefinition(ctx, name)
	if err != nil || stored == nil || stored.Unfit != "" || before.create == "" {
		return stored, err
	}
	after, err := c.fingerprint(ctx, name) // outside a transaction, the table is not locked
	if after == before {
		c.cached = cachedTable{before, cloneStored(stored)}
	}
	return stored, err
}

func (c *conn) fingerprint(ctx context.Context, name string) (fingerprint, error) {
	made, err := c.Query(ctx, "SHOW CREATE TABLE "+quote(name))
	if err != nil || len(made) == 0 {
		return fingerprint{}, unlessRefused(err)
	}
	triggers, err := c.Query(ctx, `SELECT 1 FROM information_schema.TRIGGERS
		WHERE event_object_schema = DATABASE() AND event_object_table = ?`, name)
	if err != nil {
		return fingerprint{}, err
	}
	return fingerprint{nextID.ReplaceAllString(made[0][1], "$1"), len(triggers) > 0}, nil
}

func cloneStored(stored *sqlsink.Stored) *sqlsink.Stored {
	clone := *stored
	clone.Columns = slices.Clone(stored.Columns)
	clone.Unique = slices.Clone(stored.Unique)
	return &clone
}
