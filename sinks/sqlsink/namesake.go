package sqlsink

import (
	"context"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
)

// NamesakeFinder is an optional part of a Definer. The sink never follows a name to a table of
// another spelling. The name is the key of the ledger, so one table could get two owners.
type NamesakeFinder interface {
	// Namesake returns the spelling that was probably meant, as a value for [Target.Table], and
	// how it differs. It returns "" if the table exists, or if nothing is like it.
	Namesake(ctx context.Context, table string) (meant, why string, err error)
}

// RefuseNamesake stops a new sink before it makes a table beside the one that was meant.
func (st store) RefuseNamesake(ctx context.Context, tx Definer) error {
	finder, ok := tx.(NamesakeFinder)
	if !ok {
		return nil
	}
	meant, why, err := finder.Namesake(ctx, st.layout.Target.Table)
	if meant == "" {
		return err
	}
	return sinks.Permanent(fmt.Errorf("table %s does not exist: did you mean table = %q? %s. If you want both tables, create the missing one manually",
		st.layout.Dialect.Qualify(st.layout.Target.Table), meant, why))
}

// warnOfNamesake comes before a working sink makes a table. One record's name must not stop the
// sink, and two topics may well differ only in case.
func warnOfNamesake(ctx context.Context, l *model.Layout, tx Definer, name string) error {
	finder, ok := tx.(NamesakeFinder)
	if !ok {
		return nil
	}
	meant, why, err := finder.Namesake(ctx, name)
	if meant != "" {
		l.Logger.Warn("creating a table although one with a similar name exists", "table", name, "reason", why,
			"help", fmt.Sprintf("if you meant %s, correct the table setting and give the sink a new name", meant))
	}
	return err
}
