package sqlsink

import (
	"context"
	"fmt"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/replica"
	"forebay/sinks/internal/rights"
	"forebay/sinks/sqlsink/internal/hazard"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// prepare passes the script of `forebay sinks prepare` to the request's preparation. It only reads.
func (s *Sink) prepare(ctx context.Context, tx Tx, r preflight.Request) error {
	script, err := s.hazards.Prepare(ctx, tx, r)
	if err != nil {
		return err
	}
	if granter, ok := s.layout.Dialect.(Granter); ok {
		// A user who may not see the sink's only table still needs its privileges.
		tables := script.Tables
		if s.layout.Pattern == nil {
			tables = []string{s.layout.Target.Table}
		}
		grants, err := s.missingGrants(ctx, tx.(rights.Asker), granter, script.User, tables)
		if err != nil {
			return err
		}
		if len(grants) > 0 {
			script.Changes = append(script.Changes, replica.Change{Comment: "The sink's user lacks these privileges."})
		}
		for _, step := range grants {
			change := replica.Change{Comment: step.Comment}
			if step.SQL != "" {
				change.SQL = []string{step.SQL}
			}
			script.Changes = append(script.Changes, change)
		}
	}
	script.Write(r.Sink, preflight.PreparationOf(r).Add)
	return nil
}

// missingGrants returns those statements of [ServerSink.Setup] that the user still needs for the
// database, the sink's internal tables and the given tables.
func (s *Sink) missingGrants(ctx context.Context, asker rights.Asker, d Granter, user string, tables []string) (Script, error) {
	grantee, admission, err := d.Admit(user)
	if err != nil {
		return nil, err
	}
	var script Script
	isAdmitted := true
	note := preflight.Report(func(r preflight.Result) { isAdmitted = isAdmitted && r.Status == preflight.OK })
	if asker.CheckDatabase(ctx, note.About(""), ""); !isAdmitted {
		script = admission
	}
	for _, own := range s.store.WithPositions(d.OwnTables()) {
		answer, err := asker.AskRights(ctx, own.Name, append(allRowRights(), rights.Create))
		if err != nil {
			return nil, err
		}
		if len(answer.Denied) > 0 {
			script = append(script, Statement{SQL: Indent(own.SQL)}, s.grant(allRowRights(), own.Name, grantee))
		}
	}
	for _, name := range tables {
		steps, err := s.tableGrants(ctx, asker, d, name, grantee)
		if err != nil {
			return nil, sqlmodel.ErrTable(name, err)
		}
		script = append(script, steps...)
	}
	return script, nil
}

func (s *Sink) tableGrants(ctx context.Context, asker rights.Asker, d Granter, name, grantee string) (script Script, _ error) {
	onRows := rowRights(s.layout.NewTable(name))
	wanted := slices.Clone(onRows)
	if s.layout.Target.AddColumns {
		wanted = append(wanted, rights.Alter)
	}
	answer, err := asker.AskRights(ctx, name, wanted)
	if err != nil || (!answer.Exists && !answer.Hidden) {
		return nil, err
	}
	missing := slices.Concat(answer.Denied, answer.Unknown)
	isOnRows := func(right rights.Right) bool { return slices.Contains(onRows, right) }
	if slices.ContainsFunc(missing, isOnRows) {
		script = append(script, s.grant(onRows, name, grantee))
	}
	if answer.Hidden {
		script[0].Comment = fmt.Sprintf("The user cannot read table %q, so run this command again afterwards.", name)
	}
	if len(slices.DeleteFunc(missing, isOnRows))+len(answer.Sequences) > 0 {
		script = append(script, d.GrantBeyondRows(name, grantee)...)
	}
	return script, nil
}

// explainConflict adds the next step to the refusal of a row that a copy's unique index has rejected.
func (p *pass) explainConflict(refusal error) error {
	d, ok := p.layout.Dialect.(replica.Dialect)
	isCopy := p.sink.hazards.IsCopy() && p.layout.Target.Mode == Upsert
	if !ok || !isCopy || !d.IsUniqueConflict(refusal) {
		return refusal
	}
	return fmt.Errorf("%w; run %s to print the SQL that makes the index an ordinary one", refusal, hazard.PrepareCommand(p.ledger.Identity().Sink))
}
