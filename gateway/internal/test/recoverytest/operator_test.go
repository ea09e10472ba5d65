package recoverytest

import (
	"bufio"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/test/subprocess"
)

// operator repairs one sink, by the advice that the program prints.
type operator struct {
	*story
	sink *sink
}

// repair may also meet a healthy sink, which must stay so.
func (s *story) repair(k *sink) {
	s.t.Log("event: a repair of", k.kind)
	o, before := operator{s, k}, s.rows(k)
	detached := s.gateway.isDetached(k.name())
	k.skipsPoison = s.poisoned && (k.policy == "block" || detached)
	if k.kind != files && !detached && s.rand.IntN(3) == 0 {
		o.correctWithTypo()
	}
	k.mistake = none
	s.save()
	s.judge(k)
	if k.kind.isTable() && s.rand.IntN(2) == 0 {
		o.share()
	}
	var done bool
	switch {
	case detached:
		// The log has nothing for it.
	case k.kind == files:
		done = o.replay()
	case o.mayBackfill() && (k.beyondLog || s.rand.IntN(4) == 0):
		// No rewind is tried.
	case k.kind == requests:
		done = o.rewindByHand()
	default:
		done = o.apply()
	}
	if !done && o.mayBackfill() {
		done = o.backfill()
	}
	o.withdraw()
	if !done || k.beyondLog {
		o.goOn()
	}
	k.damaged = false
	s.recreateExpiredRows(k)
	s.t.Logf("outcome: %s done=%t right=%t", k.kind, done, s.isRight(k))
	s.judge(k)
	o.checkUnharmed(before)
}

// goOn lets a sink that cannot be repaired take new records.
func (o operator) goOn() {
	o.reload(o.sink)
	o.sink.givenUp = o.sink.damaged && (!o.isRight(o.sink) || o.blocked[o.sink.name()])
	if o.sink.givenUp && (o.sink.policy == "block" || o.blocked[o.sink.name()]) {
		o.sink.policy = "drop"
		o.reload(o.sink)
	}
}

func (o operator) checkUnharmed(before []row) {
	now := o.rows(o.sink)
	for _, r := range o.model(o.sink) {
		if slices.Contains(before, r) && !slices.Contains(now, r) {
			o.t.Fatalf("the repair has cost %s the row %v", o.sink.kind, r)
		}
	}
	if len(slices.Compact(slices.Clone(now))) < len(now) {
		o.t.Fatalf("the repair has repeated rows of %s: %v", o.sink.kind, now)
	}
}

func (o operator) fromOldest() string {
	return "forebay sinks rewind " + o.sink.name() + " --to oldest" + o.ownTopic(o.sink)
}

func (o operator) correctWithTypo() {
	o.sink.mistake = typo
	if deletesRows := o.sink.kind == inserts || o.sink.kind == totals; deletesRows && len(o.rows(o.sink)) > 0 && o.rand.IntN(2) == 0 {
		o.sink.mistake = violation
	}
	o.save()
	if o.sink.kind == requests {
		o.sink.damaged = true
		o.rewindByHand()
	} else if o.attempt(o.fromOldest()+" --apply").code == 0 { // no row was delivered
		o.sink.damaged = true
	}
}

// attempt runs a repair. If that fails, it must have changed nothing.
func (o operator) attempt(line string) said {
	before, stopped := o.rows(o.sink), o.blocked[o.sink.name()]
	checkTwin := o.guardTwin(o.sink, line)
	s := o.gateway.types(line)
	o.settle()
	checkTwin()
	o.checkForeignData()
	o.checkStillGone(o.sink)
	refused := strings.Contains(s.errs, "nothing was changed") || find("(nothing to (rewind|backfill))", s.errs) != ""
	// After an accepted gap, a record that the sink has never received may conflict with a row.
	staysBlocked := stopped && o.thinned && o.sink.kind == uniques && strings.Contains(s.errs, "stopped before the repair was complete")
	if staysBlocked {
		o.checkUnharmed(before)
	} else if s.code != 0 && (!refused || !slices.Equal(before, o.rows(o.sink)) || stopped != o.blocked[o.sink.name()]) {
		o.t.Fatalf("a command that fails has changed %s from\n%v to\n%v", o.sink.kind, before, o.rows(o.sink))
	}
	return s
}

// interrupt kills a node at some step of a repair.
func (o operator) interrupt(line string) {
	step := pick(o.rand, []string{"rewinding", "deleting", "redelivering"})
	victim := pick(o.rand, o.gateway.nodes)
	defer o.guardTwin(o.sink, line)()
	cmd := o.gateway.command(line)
	process, progress := subprocess.ForTestPiped(o.t, cmd, &cmd.Stderr)
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), step) {
			o.t.Log("event: a kill while", step, "in", line)
			victim.process.Kill()
			break
		}
	}
	process.Kill()
	o.gateway.start()
	o.settle()
	o.checkForeignData()
}

func find(pattern, text string) string {
	if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// advice returns the steps of the audit.
func (o operator) advice(flags string) string {
	var report struct{ Checks []struct{ Mend []string } }
	must(o.t, json.Unmarshal([]byte(o.gateway.run("forebay audit -c forebay.toml -o json --sink "+o.sink.name()+flags).out), &report))
	var steps []string
	for _, check := range report.Checks {
		steps = append(steps, check.Mend...)
	}
	o.t.Logf("the audit advises %q", steps)
	return strings.Join(steps, "\n")
}

// apply tells whether the repair of a table has succeeded.
func (o operator) apply() bool {
	advised := find("^`(forebay sinks rewind [^`]*--apply[^`]*)`$", o.advice(""))
	if o.sink.hasSoundTwin() && advised != "" && !o.recreated && !strings.Contains(advised, "--topic "+o.topicOf(o.sink)+" --apply") {
		o.t.Fatal("the audit advises more than a repair of the damaged topic")
	}
	line := cmp.Or(advised, o.fromOldest()+" --apply")
	line = o.follow(line, line)
	if o.rand.IntN(4) == 0 {
		o.interrupt(line)
	}
	for range 2 * users {
		s := o.attempt(line)
		next := find("To (?:include those records|start from the oldest record instead|restore those too), run `([^`]+)`", s.errs)
		split := strings.Contains(s.errs, "several lanes")
		// The operator knows that the table has no rows but those of this log.
		if !o.sink.olderThanLog && !split {
			next = cmp.Or(next, find("(?:rewrite all rows of the range|does not produce the row's key|no DELETE can spare).*`([^`]+)`", s.errs))
		}
		// Without a column for the topic, the audit lists a wrong key in one of several tables only as unverified.
		isUnforeseen := o.sink.hasTwin() && strings.Contains(s.errs, "does not produce the row's key")
		switch {
		case s.code == 0 && !strings.Contains(s.out, "--with-refused"):
			return true
		case s.code == 0, strings.Contains(s.errs, "add --with-refused"):
			line += " --with-refused"
		case next == "" && o.withdraw():
		case line == advised && o.sink.foreign == nil && !isUnforeseen && strings.Contains(s.errs, "The DELETE matches"):
			o.t.Fatal("the audit has advised a repair that is refused")
		case strings.Contains(s.errs, "Change that value"):
			o.changeValue(s.errs)
		case strings.Contains(s.errs, "Their offsets may also match older rows") && !strings.Contains(line, "oldest"):
			line = o.fromOldest() + " --apply"
		case next != "":
			line = o.follow(line, next)
		case o.sink.olderThanLog, split && (o.moved || o.sink.takesPosts):
			return false
		default:
			o.t.Fatal("the repair is refused, although the log has all that it needs")
		}
	}
	o.t.Fatal("the advice goes round in circles")
	return false
}

// changeValue frees the unique value that a refusal names.
func (o operator) changeValue(refusal string) {
	id := find(`\(id=(\d+)\)`, refusal)
	o.sink.tampered = true
	o.database.exec("UPDATE " + o.sink.table + " SET note = 'was " + id + "' WHERE id = " + id)
}

func (o operator) rewindByHand() bool {
	var r api.SinkRewound
	line := o.fromOldest() + " --with-refused -o json"
	if o.sink.olderThanLog && strings.Contains(o.gateway.run(line+" --dry-run").errs, "nothing to rewind") {
		return false
	}
	must(o.t, json.Unmarshal([]byte(o.gateway.insists(line).out), &r))
	o.t.Logf("%+v", r)
	if strings.Contains(strings.Join(r.Warnings, " "), "Do not delete anything") {
		o.gateway.insists("forebay sinks rewind " + o.sink.name() + " --undo")
		return false
	}
	o.service.delete(r.Partitions)
	o.gateway.insists(r.Next)
	o.settle()
	return true
}

// replay tells whether the files could be mended by commands alone.
func (o operator) replay() bool {
	o.reload(o.sink)
	advice := o.advice("")
	if line := find("`(forebay replay [^`]+)`", advice); line != "" {
		o.replaceFiles(line)
	}
	redrive := find("`(forebay parked redrive [^`]+)`", advice)
	if redrive == "" || o.sink.policy != "park" {
		return redrive == ""
	}
	o.gateway.insists(redrive)
	o.work() // the next batch carries them
	return true
}

func (o operator) replaceFiles(replay string) {
	folder := filepath.Join(o.t.TempDir(), "new")
	o.gateway.configure("replay.toml", o.settings(folder))
	if o.gateway.types(replay).code != 0 {
		o.t.Fatal("the advised replay has failed")
	}
	for _, name := range batchFiles(o.t, folder) {
		must(o.t, os.Rename(name, filepath.Join(o.folder(), filepath.Base(name))))
	}
}
