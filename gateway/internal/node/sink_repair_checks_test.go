package node

import (
	"context"
	"errors"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// rowsWith returns the sink rows, with a change to what the node has of it.
func (r *running) rowsWith(change func(*rewind.Local) error) rewind.Sink {
	sink := r.InAllLanes("rows")
	sink.Local = func(ctx context.Context) (*rewind.Local, error) {
		local, err := r.InAllLanes("rows").Local(ctx)
		if err == nil {
			err = change(local)
		}
		if err != nil {
			return nil, err
		}
		return local, nil
	}
	return sink
}

type slowTable struct{ sinkbuild.RepairableTable }

func (slowTable) Trial(context.Context) (readback.Trial, error) { return nil, context.DeadlineExceeded }

func resumeError(_ api.SinkResumed, err error) error { return err }

func TestAResumeWarnsIfTheKeysCannotBeChecked(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks += "mode = 'upsert'\nkey = ['o']\n"
	r := p.up()
	p.take(r, b, 0, 5)
	slow := r.rowsWith(func(l *rewind.Local) error {
		l.Built.Repair.Table = slowTable{l.Built.Repair.Table}
		return nil
	})
	unbuilt := r.rowsWith(func(*rewind.Local) error { return errors.New("the registry is down") })
	for _, sink := range []rewind.Sink{slow, unbuilt} {
		r.rewindRows(oldest())
		var report api.SinkResumed
		r.untilLed(func() (err error) {
			report, err = sink.Release(t.Context(), api.SinkResumption{})
			return err
		}, "")
		if !strings.Contains(strings.Join(report.Warnings, " "), "could not be checked") {
			t.Errorf("the warnings are %q", report.Warnings)
		}
	}
}

// cutOffAtResume ends a repair when its resume is recorded, and leaves the sink paused.
type cutOffAtResume struct {
	rewind.Cluster
	sink rewind.Sink
}

func (c cutOffAtResume) Resume(ctx context.Context, accepts api.SinkResumption) error {
	return errors.Join(resumeError(c.sink.Release(ctx, accepts)), errors.New("cut off"))
}

func TestARepeatedRepairReportsWhatTheDatabaseHasRefused(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.execute("CREATE TABLE rows (v TEXT CHECK (v <> 'wrong'), t TEXT, p INTEGER, o INTEGER)")
	p.sinks = tracedSink(p.path("rows.db"), "offset < 1 ? "+wrongValue+" : "+rightValue)
	r := p.up()
	p.take(r, b, 0, 5)
	cluster := r.RepairCluster("rows")
	interrupt := func() error {
		_, err := r.InAllLanes("rows").Repair(t.Context(), cutOffAtResume{cluster, r.InAllLanes("rows")}, oldest(), func(string) {})
		return err
	}
	r.untilLed(interrupt, "cut off")
	r.repairRows(oldest(), "") // the one refusal is older than the repair

	// The checks cannot foresee a constraint that is added after them.
	p.save("offset < 1 ? "+wrongValue, "offset < 4 ? 'same'")
	cluster = writingAtRemap{cluster, func() { p.execute("CREATE UNIQUE INDEX IF NOT EXISTS one ON rows (v)") }}
	r.untilLed(interrupt, "cut off")
	for range 2 { // before the sink's last batch, and after it
		r.repairRows(oldest(), "refused 2 records that it had accepted before")
	}
	p.save("offset < 1", "offset < 0")
	r.repairRows(api.RewindOrder{To: "oldest", WithRefused: true}, "")
	p.wantRowsOnce(numbers(0, 5))
}

func TestARewindKnowsThatKafkaHasTruncatedAPartition(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	to := r.sink("rows").Cursor
	p.take(r, b, 5, 5)
	l, lead := r.view()
	id, _ := l.TopicID("clicks")
	if err := lead.Term.Advance(t.Context(), record.Advance{Topic: "clicks", TopicID: id, Base: 10, Next: 3, Reason: record.AdvanceTruncated}); err != nil {
		t.Fatal(err)
	}
	r.repairRows(api.RewindOrder{To: to}, "the offsets of topic clicks moved backward")
}

// guardedTable stands for a user without the privilege DELETE. SQLite has no users.
type guardedTable struct {
	sinkbuild.RepairableTable
	sinks.RowDeleter
}

func (g guardedTable) Deleter() sinks.RowDeleter { return g }

func (guardedTable) CheckDelete(context.Context, sinks.Deletion) error { return errors.New("denied") }

func TestTheStepsForAUserWhoMayNotDeleteWork(t *testing.T) {
	t.Parallel()
	for table, resume := range map[string]string{
		"rows":       "forebay sinks resume rows",
		"of_{topic}": "forebay sinks resume rows --accept-repeats",
	} {
		p, b := tracedPlace(t)
		p.sinks = strings.Replace(p.sinks, `table = "rows"`, `table = "`+table+`"`, 1)
		r := p.up()
		p.take(r, b, 0, 5)
		guarded := r.rowsWith(func(l *rewind.Local) error {
			l.Built.Repair.Table = guardedTable{l.Built.Repair.Table, l.Built.Repair.Table.Deleter()}
			return nil
		})
		r.untilLed(func() error {
			_, err := guarded.Repair(t.Context(), r.RepairCluster("rows"), oldest(), func(string) {})
			return err
		}, "3. Run `"+resume+"`")
		p.execute(r.rewindRows(oldest()).Statements...)
		accepts := api.SinkResumption{AcceptRepeats: strings.HasSuffix(resume, "--accept-repeats")}
		r.untilLed(func() error { return resumeError(r.ResumeSink(t.Context(), "rows", accepts)) }, "")
	}
}
