package sqlsink

import "context"

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string {
	return s.unstoredNotices()
}

// RefreshNotices ends the notices that a change of their table has mended. It only reads.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	for _, name := range s.unstored.tables() {
		stored, err := tx.Describe(ctx, name)
		if transient(ctx, err) {
			return err
		}
		if err == nil {
			s.endMended(name, stored)
		}
	}
	return nil
}

// endMended ends the notices that a table's definition has mended. stored may be nil.
func (s *Sink) endMended(table string, stored *Stored) {
	s.unstored.remove(func(f unstoredField) bool { return f.table == table && s.hasPlace(stored, f) })
}
