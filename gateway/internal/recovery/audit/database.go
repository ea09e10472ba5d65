package audit

import (
	"context"
	"fmt"

	"forebay/internal/readback"
)

// OpenDatabase returns the database of a sink, and a function that releases it. It fails unless the
// sink upserts into a database that can be compared with a source database.
func (d *Destination) OpenDatabase(ctx context.Context) (_ readback.Database, release func(), err error) {
	reader, err := d.sink.ReadBack.Rows.ReadBack(ctx)
	if err != nil {
		return nil, nil, err
	}
	database := readback.AbilitiesOf(reader).Database
	if database == nil {
		reader.Close()
		return nil, nil, fmt.Errorf("a sink of kind %s cannot be compared with a source database", d.settings.Kind())
	}
	return database, reader.Close, nil
}
