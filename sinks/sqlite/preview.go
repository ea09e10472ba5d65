package sqlite

import (
	"context"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Preview inserts rows into an empty table in memory, and prints each as JSON.
func (s *Sink) Preview(ctx context.Context) (sinks.Preview, error) {
	if sinks.HasFields(s.cfg.Mapper) { // only the records tell the columns
		return s.shared.PreviewBy(nil), nil
	}
	db, err := openDB("file::memory:")
	if err != nil {
		return sinks.Preview{}, err
	}
	ses, t := &session{cfg: &s.cfg, db: db}, s.shared.Table()
	if ses.conn, err = db.Conn(ctx); err == nil {
		err = ses.exec(ses.CreateSQL(t))
	}
	if err == nil && ses.Prepare(ctx, t) != nil { // update names a column of the real table
		t.Mode = Upsert
		for i := range t.Columns {
			t.Columns[i].Update = ""
		}
		err = ses.Prepare(ctx, t)
	}
	if err == nil {
		err = ses.exec("BEGIN")
	}
	if err != nil {
		ses.close()
		return sinks.Preview{}, fmt.Errorf("creating in-memory table %q: %w", t.Name, bare(err))
	}
	preview := s.shared.PreviewBy(func(row *sqlsink.Row) error {
		_, err := ses.Write(ctx, t, []*sqlsink.Row{row}, false)
		if err != nil || t.Mode == Accumulate { // only totals depend on earlier rows
			return err
		}
		return ses.exec("DELETE FROM " + quote(t.Name))
	})
	preview.Close = ses.close
	return preview, nil
}
