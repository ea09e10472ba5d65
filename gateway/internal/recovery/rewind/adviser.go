package rewind

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/rewind/remnant"
	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/sinks"
)

// These bound the reading of the log, and the search for remnants, for a command that shows no progress.
const trialWait, remnantWait = 30 * time.Second, 10 * time.Second

// adviser serves a rewind whose rows the operator deletes.
type adviser struct {
	command command
	// local is nil if failure is not.
	local    *Local
	failure  error
	warnings []string
	// fields is that of the [forecast], if the keys were checked.
	fields *remnant.Fields
}

func (s Sink) newAdviser(ctx context.Context, order api.RewindOrder) *adviser {
	a := &adviser{command: command{RewindOrder: order, sink: s.Name}}
	a.local, a.failure = s.Local(ctx)
	return a
}

func (a *adviser) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != "" {
		a.warnings = append(a.warnings, text)
	}
}

// judgeKeys finds nothing unless the sink is an upsert, and nothing after an error.
func (a *adviser) judgeKeys(ctx context.Context, lanes []Answer) (keyVerdict, error) {
	v := keyVerdict{command: a.command, lanes: lanes}
	if a.local == nil || a.local.mode() != readback.Replaces {
		return v, a.failure
	}
	ctx, cancel := context.WithTimeoutCause(ctx, trialWait, fmt.Errorf("the check timed out after %v", trialWait))
	defer cancel()
	found, err := a.local.try(ctx, lanes, true, func() {})
	if err != nil {
		return v, err
	}
	a.fields = found.fields
	return a.local.judgeKeys(ctx, a.command, lanes, found), nil
}

func (a *adviser) unchecked(err error) string {
	if a.local == nil {
		return fmt.Sprintf("The keys and versions could not be checked (%s). Run the command again.", api.OneLine(err))
	}
	return fmt.Sprintf("The keys and versions could not be checked (%s). Run %s instead, which checks them before it changes anything.", api.OneLine(err), a.command.applied())
}

// checkSharers is [Local.checkSharers], within the time limit of the other checks.
func (a *adviser) checkSharers(ctx context.Context, lanes []Answer) error {
	if len(sharersOf(lanes)) == 0 {
		return nil
	}
	if a.local == nil {
		return errUnchanged("The sink's other topics may write to the same table, which could not be checked: " + api.OneLine(a.failure) + ".")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, trialWait, fmt.Errorf("the check timed out after %v, a limit that does not apply with --apply", trialWait))
	defer cancel()
	if err := a.local.checkSharers(ctx, a.command, lanes, func() {}); err != nil {
		return errUnchanged(err.Error())
	}
	return nil
}

// checkKeys refuses what no edit and no deletion can mend before the resume.
func (a *adviser) checkKeys(ctx context.Context, lanes []Answer) error {
	v, err := a.judgeKeys(ctx, lanes)
	if err != nil && a.command.backfills() && !a.command.Accepts(api.RiskOrder) {
		return errUnchanged(a.unchecked(err) + " If the cause is permanent, add --accept=order to continue without the check.")
	}
	if err != nil && a.local != nil { // advise reports the other case
		a.warn("%s", a.unchecked(err))
	}
	if why := v.parked(); why != "" {
		return errUnchanged(why)
	}
	concerns := []concern{{api.RiskOrder, v.disorder()}, v.erasedConcern()}
	if v.resetsOnlyGenerated { // the sink stays paused, so the operator can still act on the warning
		a.warn("%s", v.reset())
	} else {
		concerns = append(concerns, v.resetConcern())
	}
	if why, _ := a.command.unaccepted(concerns...); why != "" {
		return errUnchanged(why)
	}
	a.warn("%s", v.outdated())
	a.warnings = append(a.warnings, v.warnings()...)
	a.warnings = append(a.warnings, v.truncatedWarnings()...)
	return nil
}

// checkResume refuses the resume of an upsert that would leave rows wrong. It only warns if it
// cannot tell, because version 0.4 resumed tables of any size.
func (a *adviser) checkResume(ctx context.Context, lanes []Answer) error {
	v, err := a.judgeKeys(ctx, lanes)
	if err != nil {
		a.warn("The keys and versions could not be checked (%s). After the sink has caught up, run `forebay audit --sink %s --strict` to verify the table.", api.OneLine(err), a.command.sink)
	}
	if why := v.outdated(); why != "" {
		return conflict("sink %s remains paused: %s To resume it anyway, run `forebay sinks resume %[1]s --accept-missing`", a.command.sink, why)
	}
	return nil
}

func errUnchanged(why string) error { return conflict("nothing was changed. %s", why) }

// advise adds how to avoid repeats.
func (a *adviser) advise(ctx context.Context, lanes []Answer, r *api.SinkRewound) {
	ctx, cancel := context.WithTimeout(ctx, findWait)
	defer cancel()
	switch {
	case a.local == nil:
		a.warn("The rows to delete could not be determined (%s). Run the command again to see them.", api.OneLine(a.failure))
	case a.local.Built.Repair.Finder == nil:
		a.warn("The destination keeps the records that it has already received, so its readers will see the redelivered records twice.")
		if lanes[0].isNarrowed() {
			a.warn("If the destination keeps only the last record of each key, a redelivered record may replace a newer one from another topic.")
		}
		if again := redelivery(lanes); again.Unsure != "" && !again.Whole {
			a.warn("Do not delete anything based on these offsets alone. They may also match earlier records, because %s.", again.Unsure)
		}
		r.Next += " --accept-repeats"
	case a.local.Built.Repair.Table == nil || a.local.mode() == readback.Replaces:
		a.adviseByKind(ctx, lanes, r)
	default:
		a.adviseByLedger(ctx, lanes, r)
	}
	r.Warnings = append(r.Warnings, a.warnings...)
	if a.local != nil {
		ctx, cancel := context.WithTimeoutCause(ctx, remnantWait, fmt.Errorf("the search timed out after %v", remnantWait))
		defer cancel()
		r.Warnings = append(r.Warnings, a.local.foreseeRemnants(ctx, a.fields)...)
	}
}

func (a *adviser) adviseByLedger(ctx context.Context, lanes []Answer, r *api.SinkRewound) {
	d, err := a.local.countDeletion(ctx, lanes, nil)
	unlisted := errors.Is(err, sinks.ErrTablesUnknown)
	if unlisted {
		r.Next += " --accept-repeats"
	}
	// A record may give several rows, and may fill columns that the mapping does not name.
	mayNeedMore := err == nil && (d.isEstimate || a.local.Settings.ExpiresAfter > 0) && d.Matches > d.written
	needsRecords := mayNeedMore || (err == nil && len(d.Unrestorable) > 0)
	if unlisted || needsRecords {
		var found *forecast
		if found, err = a.local.try(ctx, lanes, false, func() {}); err == nil {
			d, err = a.local.countDeletion(ctx, lanes, found)
		}
	}
	switch {
	case errors.Is(err, sinks.ErrAbsent), err == nil && len(d.Statements) == 0:
		a.warn("No table contains rows from these batches, so there is nothing to delete.")
	case err != nil:
		a.offer(a.removal(ctx, lanes), r, concern{api.RiskRows, uncounted(err)})
	case d.takesOthers(a.command, lanes) != "":
		a.warn("%s", d.takesOthers(a.command, lanes))
	case d.tooShort():
		a.warn("No statement can delete only the rows that will be redelivered, because %s. To start from the oldest record instead, run %s.", d.Empties, a.command.to("oldest"))
	default:
		r.Matches = &d.Matches
		removal := sinks.Removal{Statements: d.Statements}
		if d.Empties != "" {
			removal.Note = "The statement deletes every row in the table, because " + d.Empties + "."
		}
		a.offer(removal, r, a.leaveToOperator(d)...)
	}
}

// leaveToOperator warns of the concerns that the operator who runs a statement can judge better:
// triggers, and values that the database generates. It returns the other concerns.
func (a *adviser) leaveToOperator(d *deletion) (others []concern) {
	for _, c := range d.concerns(a.command) {
		if (c.risk == api.RiskLinked && len(d.Referring) == 0) || (c.risk == api.RiskValues && d.OnlyGenerated) {
			a.warn("%s", c.text)
		} else {
			others = append(others, c)
		}
	}
	return others
}

func uncounted(err error) string {
	return "The rows that the DELETE matches could not be counted: " + api.OneLine(err) + "."
}

// removal asks the kind for its advice.
func (a *adviser) removal(ctx context.Context, lanes []Answer) sinks.Removal {
	again := redelivery(lanes)
	if again.Complete && a.local.Built.ReadBack.Rows != nil {
		again.Unsure = "" // the caller weighs that
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), destinations.OpenTimeout)
	defer cancel()
	return a.local.Built.Repair.Finder.Removal(ctx, again)
}

func (a *adviser) adviseByKind(ctx context.Context, lanes []Answer, r *api.SinkRewound) {
	removal := a.removal(ctx, lanes)
	if removal.Unchecked {
		r.Next += " --accept-repeats"
	}
	if len(removal.Statements) == 0 || a.local.Built.ReadBack.Rows == nil {
		a.offer(removal, r)
		return
	}
	d, err := a.local.countByReading(ctx, lanes)
	if err != nil {
		a.offer(removal, r, concern{api.RiskRows, uncounted(err)})
		return
	}
	r.Matches = &d.Matches
	a.offer(removal, r, d.concerns(a.command)...)
}

// offer gives the statements, unless they have a risk that the operator has not accepted.
func (a *adviser) offer(removal sinks.Removal, r *api.SinkRewound, concerns ...concern) {
	if why, next := a.command.unaccepted(concerns...); why != "" {
		a.warn("%s The statement is therefore not shown. Delete only what will be redelivered, or undo the rewind. "+
			"To see the statement and accept that loss, run %s.", why, next)
		return
	}
	for _, c := range concerns {
		a.warn("%s", c.text)
	}
	a.warn("%s", removal.Note)
	if len(removal.Statements) > 0 && a.local.Settings.ExpiresAfter > 0 {
		a.warn("The statement also deletes any remaining rows of expired records, and those are not redelivered.")
	}
	r.Statements = append(r.Statements, removal.Statements...)
}
