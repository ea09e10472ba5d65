package rewind

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/sinks"
)

// vetting holds the checks of a repair. It commits no change.
type vetting struct {
	*repair
	lanes []Answer
	found *forecast
	// deletion is nil if nothing is to be deleted.
	deletion *deletion
	// unlisted is true if a resume cannot look for repeats, because records choose their tables.
	unlisted bool
	warnings []string
}

// objection is a reason against a repair, in whole sentences.
type objection string

func (o objection) Error() string { return string(o) }

func object(format string, args ...any) error { return objection(fmt.Sprintf(format, args...)) }

func (v *vetting) run(ctx context.Context) (err error) {
	if err := v.checkPresent(ctx); err != nil {
		return err
	}
	if len(sharersOf(v.lanes)) > 0 {
		v.progress.say("checking that the sink's other topics are not affected")
	}
	if err := v.local.checkSharers(ctx, v.command, v.lanes, v.progress.counter()); err != nil {
		return err
	}
	planned := v.report(v.lanes, true)
	v.progress.say("testing the mapping on %d records", planned.Records)
	if text := planned.Expiry(time.Now()); text != "" && !v.command.DryRun {
		v.progress.say("%s", text)
	}
	mode := v.local.mode()
	if v.found, err = v.local.try(ctx, v.lanes, mode != readback.Appends, v.progress.counter()); err != nil {
		return object("The mapping could not be tested: %v", err)
	}
	if err := v.checkRefusals(); err != nil {
		return err
	}
	if mode == readback.Replaces {
		if deletes, err := v.checkKeys(ctx); !deletes {
			return err
		}
	}
	if err := v.checkDeletion(ctx); err != nil || v.deletion == nil || v.deletion.Matches == 0 {
		return err
	}
	if err := v.checkPrivilege(ctx); err != nil {
		return err
	}
	return v.checkConstraints(ctx)
}

// checkPresent refuses now what the resume would refuse later.
func (v *vetting) checkPresent(ctx context.Context) error {
	found, err := v.local.Built.Repair.Finder.FindRepeats(ctx, sinks.Redelivery{})
	v.unlisted = found == sinks.RepeatsPossible
	switch {
	case err != nil && !errors.Is(err, sinks.ErrAbsent):
		return object("The destination could not be queried: %v", err)
	case v.lanes[0].isNarrowed() && (err != nil || found == sinks.RepeatsNoTable):
		return object("The table or the database is missing, so all topics have to be redelivered. Omit --topic.")
	case v.command.Accepts(api.RiskEmpty):
	case err != nil:
		return object("The database is missing or empty. Check that its disk is mounted. If the database is permanently lost, run %s to fill a new one.", v.command.accepting(api.RiskEmpty))
	case found == sinks.RepeatsNoTable && !fromOldest(v.lanes):
		return object("The table no longer exists, and %s has older records than the selected range. To restore those too, run %s.", v.command.source(), v.command.to("oldest"))
	}
	return nil
}

func (v *vetting) checkRefusals() error {
	lost, all := v.found.refused, v.found.refused
	all.Add(v.found.firstRefused.Count, v.found.firstRefused.Example)
	blocksBackfill := v.local.Settings.Refused != "drop" && v.local.Settings.Refused != "park"
	switch {
	case lost.Count > 0 && v.command.backfills() && blocksBackfill:
		return object("The sink would be blocked partway through by one of %d refused records, such as %s\n"+
			"Correct the mapping, or filter those records out. "+
			`To skip them instead, set refused = "park", reload the configuration, and add --accept-refusals.`,
			lost.Count, lost.Example)
	case lost.Count > 0 && v.command.backfills() && !v.command.AcceptRefusals:
		return object("The mapping in the configuration file refuses %d of the records in Kafka, such as %s\nCorrect the mapping, and run the command again. "+
			"To skip those records instead, add --accept-refusals.", lost.Count, lost.Example)
	case lost.Count > 0 && !v.command.AcceptRefusals:
		return object("The mapping in the configuration file refuses %d records that were delivered before, such as %s\n"+
			"Correct the mapping, and run the command again. To skip those records instead, add --accept-refusals.", lost.Count, lost.Example)
	case all.Count > 0 && v.local.Settings.Refused == "block":
		return object("The sink would be blocked partway through by one of %d refused records, such as %s\n"+
			`Filter those records out, or first set refused = "park" and reload the configuration.`, all.Count, all.Example)
	}
	return nil
}

// checkKeys tells whether an upsert needs a deletion.
func (v *vetting) checkKeys(ctx context.Context) (deletes bool, _ error) {
	keys := v.local.judgeKeys(ctx, v.command, v.lanes, v.found)
	if why := keys.parked(); why != "" {
		return false, objection(why)
	}
	concerns := []concern{
		{api.RiskOrder, keys.disorder()},
		keys.resetConcern(),
		keys.erasedConcern(),
		{api.RiskOutdated, sentences(keys.unrepaired(), v.undeleted(v.found.keys))},
		{api.RiskRewrite, keys.rewrite()},
	}
	if why, _ := v.command.unaccepted(concerns...); why != "" {
		return false, objection(why)
	}
	v.warnings = slices.Concat(v.warnings, keys.warnings(), keys.truncatedWarnings())
	if kept := v.local.Built.Repair.Table.Keeps(); kept != "" && keys.remapped {
		v.warnings = append(v.warnings, kept)
	}
	return keys.mayDelete(), nil
}

func (v *vetting) checkDeletion(ctx context.Context) error {
	d, err := v.local.count(ctx, newDeletion(v.lanes).sparing(&v.found.current), v.lanes, v.found)
	switch {
	case errors.Is(err, sinks.ErrAbsent):
		return nil
	case err != nil:
		return objection(uncounted(err))
	case d.takesOthers(v.command, v.lanes) != "":
		return objection(d.takesOthers(v.command, v.lanes))
	case d.tooShort():
		return object("No statement can delete only the rows that will be redelivered, because %s. To start from the oldest record instead, run %s.", d.Empties, v.command.to("oldest"))
	case d.Unnamed && d.Matches < d.written-v.found.current.expired-d.unspared(v.found) && v.local.mode() == readback.Appends && !v.passedBefore():
		return object("Only %d rows have offsets in the range, but %s. The table also contains rows without offsets, which may account for the difference. "+
			"Run `%s`, and then manually delete the rows that will be redelivered.", d.Matches, d.explained(), v.command.Command(v.Name))
	}
	v.deletion = d
	why, next := v.command.unaccepted(append(d.concerns(v.command), concern{api.RiskFiltered, d.shortfall(v.local.mode(), v.found)}, d.expiredConcern(v.found))...)
	if why == "" {
		return nil
	}
	if d.Empties != "" && !d.Whole && !d.fromKafka && !d.posted {
		why = sentences(why, adviceToBackfill(v.Name, v.command.Topics))
	}
	return object("%s To continue anyway and accept that loss, run %s.", why, next)
}

// passedBefore tells whether the same command holds the sink, and may have deleted the rows.
func (v *vetting) passedBefore() bool {
	return holds(v.lanes[0]) && v.lanes[0].Rewind.Repair == v.digest
}

func (v *vetting) checkPrivilege(ctx context.Context) error {
	err := v.local.Built.Repair.Table.Deleter().CheckDelete(ctx, v.deletion.Deletion)
	if err == nil {
		return nil
	}
	statement, resume := "the DELETE statement that step 1 prints", "forebay sinks resume "+v.Name
	if v.local.mode() == readback.Replaces {
		statement = strings.Join(v.deletion.Statements, "\n")
	}
	if v.unlisted {
		resume += " --accept-repeats"
	}
	return object("The sink cannot delete rows: %v\nGrant the DELETE privilege to the sink's user and run the command again, or follow these steps:\n"+
		"  1. Run `%s`\n  2. As a user with that privilege, run %s\n  3. Run `%s`", err, v.command.Command(v.Name), statement, resume)
}

// extend adds the batches that the sink has got since the checks, and counts again.
func (v *vetting) extend(ctx context.Context, lanes []Answer) error {
	added := slices.Clone(lanes)
	for k := range added {
		added[k].Survey = lanes[k].after(&v.lanes[k].Survey)
	}
	v.lanes = lanes
	if v.deletion == nil {
		return nil
	}
	more, err := v.local.try(ctx, added, false, func() {})
	if err != nil {
		return err
	}
	v.found.rows += more.rows
	v.found.rowless += more.rowless
	v.found.current.join(&more.current)
	v.found.refused.Add(more.refused.Count, more.refused.Example)
	for name, topics := range more.tables {
		v.found.tables[name] = append(v.found.tables[name], topics...)
	}
	for name, columns := range more.filled {
		v.found.filled[name] = append(v.found.filled[name], columns...)
	}
	if err := v.checkRefusals(); err != nil {
		return err
	}
	return v.checkDeletion(ctx)
}

func (v *vetting) result() api.SinkRepaired {
	r := api.SinkRepaired{SinkRewound: v.report(v.lanes, v.command.DryRun)}
	r.Warnings = append(warningsOf(v.lanes), v.warnings...)
	r.Next = v.command.line()
	if d := v.deletion; d != nil {
		r.Statements = append(r.Statements, d.Statements...)
		r.Deleted = d.Matches
	}
	return r
}
