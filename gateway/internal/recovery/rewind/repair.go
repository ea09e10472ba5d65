package rewind

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
)

// Cluster is what a repair does to its sink on all nodes. Each method can be repeated.
type Cluster interface {
	// CheckFiles fails unless each reachable node has a valid mapping with this checksum in its file.
	CheckFiles(ctx context.Context, checksum uint32) error
	// Remap pauses the sink, and has the nodes take those mappings.
	Remap(ctx context.Context) error
	// Resume is `forebay sinks resume`.
	Resume(ctx context.Context, accepts api.SinkResumption) error
}

// repair is one run of `forebay sinks rewind --apply`, or of `forebay sinks backfill --apply`.
type repair struct {
	Sink
	cluster  Cluster
	local    *Local
	command  command
	progress *progress
	// digest is destinations.Options.Repair.
	digest string
	// hasPaused is true once the checks have passed.
	hasPaused bool
}

// Repair rewinds a sink, deletes the rows that come again, resumes it, and waits until they are
// back. All checks come before the first change.
func (s Sink) Repair(ctx context.Context, cluster Cluster, order api.RewindOrder, report func(string)) (none api.SinkRepaired, err error) {
	r := &repair{Sink: s, cluster: cluster, command: command{RewindOrder: order, sink: s.Name, apply: true}, progress: &progress{report: report}}
	lanes, err := s.all(ctx, Request{Verb: look})
	if err != nil && r.command.backfills() {
		_, _, better := s.look(ctx, r.command) // its advice fits a backfill
		err = cmp.Or(better, err)
	}
	if err != nil {
		return none, err
	}
	if err := r.readFiles(ctx); err != nil {
		return none, err
	}
	if !order.DryRun && r.wasResumed(lanes) {
		return r.takeUp(ctx, lanes)
	}
	return r.run(ctx)
}

func (r *repair) readFiles(ctx context.Context) (err error) {
	r.local, err = r.Local(ctx)
	switch {
	case err != nil:
		return err
	case r.local.Built.Repair.Table == nil:
		return conflict("--apply supports only SQL tables and Iceberg upserts. For sink %s, run `%s` and follow the steps that it prints", r.Name, r.command.Command(r.Name))
	case r.local.Rejected != nil:
		return errUnchanged("The mapping in the configuration file cannot be used: " + api.OneLine(r.local.Rejected))
	}
	checksum := destinations.MappingChecksum(r.local.Settings)
	if err := r.cluster.CheckFiles(ctx, checksum); err != nil {
		return errUnchanged(err.Error())
	}
	r.digest = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, r.command, checksum)))
	return nil
}

// hasReleased tells whether the last rewind is of the same command, and has come to its resume.
func (r *repair) hasReleased(lanes []Answer) bool {
	return sameRewind(lanes) && lanes[0].Rewind.Repair == r.digest && !holds(lanes[0])
}

// wasResumed tells whether the same command was interrupted after its deletion.
func (r *repair) wasResumed(lanes []Answer) bool {
	if !r.hasReleased(lanes) {
		return false
	}
	return slices.ContainsFunc(lanes, func(l Answer) bool {
		return l.Rewind.Phase != destinations.Running || l.Rewind.Repeats(l.Cursor) || l.Backfilling
	})
}

func (r *repair) run(ctx context.Context) (none api.SinkRepaired, err error) {
	q, lanes, err := r.look(ctx, r.command)
	if err != nil {
		return none, err
	}
	if err := r.checkEarlierRun(ctx, lanes); err != nil {
		return none, err
	}
	v := &vetting{repair: r, lanes: lanes}
	if err := v.run(ctx); err != nil {
		return none, errUnchanged(err.Error())
	}
	if r.command.DryRun {
		v.warnings = append(v.warnings, r.local.foreseeRemnants(ctx, v.found.fields)...)
		return v.result(), nil
	}
	r.progress.say("rewinding sink %s", r.Name)
	r.hasPaused = true
	if err := r.cluster.Remap(ctx); err != nil {
		return none, fmt.Errorf("%w. Sink %s may be paused; run the command again", err, r.Name)
	}
	q.Repair = r.digest
	q.Foreseen = v.found.firstRefused.Count
	if lanes, err = r.back(ctx, q); err != nil {
		return none, err
	}
	v.warnings = append(v.warnings, r.commit(ctx)...)
	if err := r.deleteRows(ctx, v, lanes); err != nil {
		return none, fmt.Errorf("%w\nSink %s is paused and rewound. Run the command again, or undo the rewind with `forebay sinks rewind %[2]s --undo`", err, r.Name)
	}
	acceptsHoles := r.command.Accepts(api.RiskEmpty) || r.command.Accepts(api.RiskRecords)
	if err := r.cluster.Resume(ctx, api.SinkResumption{AcceptRepeats: true, AcceptMissing: acceptsHoles}); err != nil {
		return none, fmt.Errorf("%w. Run the command again to finish the repair", err)
	}
	return r.finish(ctx, lanes, v.result(), v.found)
}

// checkEarlierRun reports the refusals of the same command, whose end the operator may have missed.
// Another run would leave those records out, and succeed.
func (r *repair) checkEarlierRun(ctx context.Context, lanes []Answer) error {
	leavesOut := !r.command.WithRefused && slices.ContainsFunc(lanes, func(l Answer) bool { return l.Retriable > 0 })
	if !leavesOut || !r.hasReleased(lanes) {
		return nil
	}
	watched, err := r.all(ctx, Request{Verb: watch})
	if err != nil {
		return err
	}
	return r.checkAllTaken(watched)
}

func (r *repair) deleteRows(ctx context.Context, v *vetting, lanes []Answer) error {
	if err := v.extend(ctx, lanes); err != nil || v.deletion == nil || v.deletion.Matches == 0 {
		return err
	}
	r.progress.say("deleting %d rows", v.deletion.Matches)
	what := v.deletion.Deletion
	what.SparesValues, what.SparesReferred = !r.command.Accepts(api.RiskValues), !r.command.Accepts(api.RiskLinked)
	return r.local.Built.Repair.Table.Deleter().DeleteRows(ctx, what, v.deletion.Matches)
}

// finish waits for the sink, counts what stays out, and looks for remnants. found may be nil.
func (r *repair) finish(ctx context.Context, before []Answer, result api.SinkRepaired, found *forecast) (api.SinkRepaired, error) {
	after, err := r.follow(ctx, before[0].Rewind.ID)
	if err != nil {
		return result, err
	}
	result.Next = "forebay audit --sink " + r.Name + " --strict"
	result.Warnings = append([]string{}, result.Warnings...)
	result.Refused = 0
	for _, l := range after {
		result.Refused += l.Refused
	}
	isNarrowed := len(after[0].Rewind.Topics) > 0
	if r.command.backfills() { // it stops at each refusal that nobody has accepted
		result.From = cmp.Or(result.From, r.command.From)
		result.Next = "forebay audit --sink " + r.Name + " --from-kafka --strict"
		err = r.settleDeletes(ctx, isNarrowed)
	} else {
		err = r.checkAllTaken(after)
	}
	if err != nil {
		return result, err
	}
	if isNarrowed && r.local.mayHaveRemnants() && r.local.remapped() {
		result.Warnings = append(result.Warnings, "The tables of the other topics were not examined. They keep the rows that an earlier mapping has written, including any fields that are now hidden.")
	}
	warnings, err := r.checkRemnants(ctx, found, isNarrowed)
	result.Warnings = append(result.Warnings, warnings...)
	return result, err
}

// checkAllTaken fails if the rewind has led to refusals that its trial did not foresee.
func (r *repair) checkAllTaken(watched []Answer) error {
	added := -watched[0].Rewind.Foreseen
	for _, l := range watched {
		added += l.Refused - l.Rewind.Refused
	}
	if r.command.AcceptRefusals || added <= 0 {
		return nil
	}
	again := r.command
	again.WithRefused = true
	return conflict("the database refused %d records that it had accepted before, so their rows are missing or outdated. "+
		"See `forebay parked list` or the dead letters for the reasons. Correct the mapping or the table, and then run %s", added, again)
}
