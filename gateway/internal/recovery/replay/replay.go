// Package replay implements `forebay replay`, which writes a range of the log to a new destination.
//
// A replay reads the files of a running, stopped or copied data directory and never modifies them.
// To the sink, a replay looks like a separate log, and each run looks like a new term of that log.
// The marks stored in the destination serve as the cursor. DESIGN.md explains why a crash at any
// step is safe.
package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/dirs"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/receiver"
)

// Config is the argument of Run.
type Config struct {
	// File has the sink of the name Sink. DataDir holds the log.
	File          *config.File
	Sink, DataDir string
	Range         Range
	// Refused is the path of the file for refused records. With "", a refusal ends the replay.
	Refused string
	// AsDelivered repeats the deliveries of the gateway's sink of that name: the same runs, with
	// the records that it took.
	AsDelivered bool
	// DryRun only counts. It asks the destination for its owner, and writes nothing.
	DryRun bool
	// Now is the start of this run. A later run fences an earlier one.
	Now time.Time
	// Kafka returns the settings with which to ask a receiver's brokers about their topics.
	Kafka func(config.Source) receiver.Config
	// Stdout takes the records of a sink that prints them.
	Stdout io.Writer
	// Say gets lines for the operator, and Progress the counts after each batch. Several
	// goroutines call them.
	Say      func(line string)
	Progress func(Counts)
}

// Counts says how far a run has come.
type Counts struct {
	// Batches is the size of the range. Written of them come from this run, and the destination
	// had Found of them before.
	Batches uint64 `json:"batches"`
	Written uint64 `json:"writtenBatches"`
	Found   uint64 `json:"foundBatches"`
	// Records and Bytes are what the sink got in this run, before its mapping.
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
}

// Result is the outcome of Run. `replay -o json` prints it.
type Result struct {
	Sink        string `json:"sink"`
	Destination string `json:"destination"`
	DryRun      bool   `json:"dryRun"`
	// Continued says that an earlier run has begun this replay.
	Continued bool   `json:"continued"`
	Lanes     []Span `json:"lanes"`
	Counts
	// Refused counts the records in the file of refusals, from all runs.
	Refused int64 `json:"refused"`
	// Unconfirmed counts the records of all topics after the last batch that is surely committed.
	// It is 0 if the range ends before them.
	Unconfirmed int64 `json:"unconfirmed"`
	// TakesEnd says that a further run with ToEnd would add them.
	TakesEnd bool `json:"takesEnd"`
}

// maxDeliveries bounds the lanes that deliver at one time, and so the memory.
const maxDeliveries = 4

// job is what the lanes of one run share.
type job struct {
	Config
	views    []*waltool.View
	sources  []source // by lane
	running  bool
	want     func(topic string) bool
	target   *target
	id       identity
	refusals *refusalFile // nil without Config.Refused

	mu     sync.Mutex
	counts Counts
}

// Run replays a range, or continues to. After any error it may be called again.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	j := &job{Config: cfg, running: datadir.Holder(cfg.DataDir) != ""}
	var err error
	if j.views, err = waltool.OpenViews(cfg.DataDir); err != nil {
		return nil, err
	}
	j.want = record.SelectTopics(j.settings().Selectors())
	if err := j.check(); err != nil {
		return nil, err
	}
	if j.target, err = newTarget(ctx, j); err != nil {
		return nil, err
	}
	if j.id, err = identify(ctx, j); err != nil {
		return nil, err
	}
	res := &Result{Sink: j.Sink, Destination: j.target.place, DryRun: j.DryRun, Continued: j.id.continued}
	res.TakesEnd = !j.running && !j.id.logChanged
	for _, v := range j.views {
		s, err := newSource(ctx, j, v)
		if err != nil {
			return nil, err
		}
		j.sources = append(j.sources, s)
		res.Lanes = append(res.Lanes, s.span)
		res.Unconfirmed += s.span.unconfirmed
		j.counts.Batches += s.span.Batches
	}
	if !j.AsDelivered && slices.ContainsFunc(j.sources, func(s source) bool { return s.hasRunsOf(j.Sink) }) {
		j.Say(fmt.Sprintf("the gateway's sink %s gathered these batches into its own files; to replace those files, replay with --as-delivered", j.Sink))
	}
	if err := j.checkExpiry(ctx); err != nil {
		return nil, err
	}
	j.sayOmitted()
	switch {
	case j.DryRun:
		err = j.count(ctx)
	case j.counts.Batches > 0 || j.id.continued:
		err = j.write(ctx, res.Lanes)
	}
	res.Counts = j.counts
	if j.refusals != nil {
		res.Refused = j.refusals.lines
	}
	return res, err
}

// checkExpiry rejects a range from which only some of a key's records would be omitted. The remaining
// ones could create an incomplete or outdated row.
func (j *job) checkExpiry(ctx context.Context) error {
	settings := j.settings()
	if settings.ExpiresAfter == 0 || !hiding.MayKeepKeys(&settings) {
		return nil
	}
	for k, s := range j.sources {
		switch found, err := s.hasExpired(ctx); {
		case err != nil:
			return fmt.Errorf("lane %d: %w", k, err)
		case found:
			return fmt.Errorf("cannot omit the records that are older than %v, because sink %s may keep rows by key, and the remaining records "+
				"could create incomplete or outdated rows: remove expiresAfter from the sink in this file, and delete the expired rows after the replay",
				settings.ExpiresAfter, j.Sink)
		}
	}
	return nil
}

func (j *job) sayOmitted() {
	if slices.ContainsFunc(j.sources, func(s source) bool { return s.deleted != nil }) {
		j.Say(fmt.Sprintf("omitting the records whose rows were deleted from sink %s on purpose; `forebay deletions list` shows them", j.Sink))
	}
	if age := j.settings().ExpiresAfter; age > 0 {
		j.Say(fmt.Sprintf("omitting the records that are older than %v; to include them, remove expiresAfter from sink %s in this file", age, j.Sink))
	}
}

func (j *job) settings() config.Sink { return j.File.Sinks[j.Sink] }

// check refuses what can be seen to be wrong without the destination.
func (j *job) check() error {
	for _, path := range []string{j.settings().Place().Path, j.Refused} {
		if path != "" && dirs.Contains(j.DataDir, path) {
			return fmt.Errorf("%s is inside the data directory, which a replay never modifies: choose a path outside it", path)
		}
	}
	var topics []string
	for _, v := range j.views {
		topics = append(topics, v.Topics()...)
	}
	switch {
	case j.running && j.Range.To == ToEnd:
		return fmt.Errorf("cannot use --to end while a node is running on %s: omit --to, or stop the node", j.DataDir)
	case j.AsDelivered: // the log says what the sink gets
	case j.File.LettersOnly(j.Sink):
		return fmt.Errorf("sink %s receives only dead letters, which a replay does not include: list topics for the sink, choose another sink, or add --as-delivered", j.Sink)
	case j.want != nil && !slices.ContainsFunc(topics, j.want):
		return fmt.Errorf("the log contains no records that match %q: correct the topics or receivers of sink %s", j.settings().Selectors(), j.Sink)
	}
	return nil
}

// count adds up the sink's records in the range. It reads them only if some may be left out.
func (j *job) count(ctx context.Context) error {
	for k, s := range j.sources {
		v := s.view
		reader := v.NewBatchReader()
		var err error
		for seq := s.span.first; seq < s.span.end && err == nil; seq = v.After(seq) {
			info, _ := v.Batch(seq)
			got := Counts{Written: 1, Records: info.Records, Bytes: info.Bytes}
			if j.want != nil || j.AsDelivered || s.mayOmit() {
				got.Records, got.Bytes = 0, 0
				err = s.records(ctx, reader, seq, func(r *record.Record) error {
					isOmitted, err := s.isOmitted(ctx, r)
					if !isOmitted {
						got.Records, got.Bytes = got.Records+1, got.Bytes+r.Size()
					}
					return err
				})
			}
			j.add(got)
		}
		reader.Close()
		if err != nil {
			return fmt.Errorf("lane %d: %w", k, err)
		}
	}
	return nil
}

// write opens all lanes in order before it delivers. So lane 0 decides who owns the destination,
// and each lane's start is stored before the first record.
func (j *job) write(ctx context.Context, spans []Span) (err error) {
	if j.Refused != "" {
		if j.refusals, err = openRefusals(j.Refused, j.id.logID); err != nil {
			return err
		}
		defer j.refusals.close()
	}
	if err := j.id.note.write(j.DataDir, spans); err != nil {
		return err
	}
	var lanes []*lane
	defer func() {
		for _, l := range lanes {
			err = errors.Join(err, l.close())
		}
	}()
	for k, v := range j.views {
		sink, err := j.target.build(j.target.settings)
		if err != nil {
			return err
		}
		lanes = append(lanes, &lane{source: j.sources[k], job: j, sink: sink, reader: v.NewBatchReader()})
		if err := j.retry(ctx, firstTries, lanes[k].begin); err != nil {
			return err
		}
	}
	j.target.showWarnings()

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	turns, began := make(chan struct{}, maxDeliveries), time.Now()
	var working sync.WaitGroup
	for _, l := range lanes {
		working.Go(func() {
			if err := l.run(ctx, turns, began); err != nil {
				fail(err)
			}
		})
	}
	working.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return j.id.note.remove()
}

// add counts batches, and returns the records of this run so far.
func (j *job) add(more Counts) int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	c := &j.counts
	c.Written, c.Found = c.Written+more.Written, c.Found+more.Found
	c.Records, c.Bytes = c.Records+more.Records, c.Bytes+more.Bytes
	j.Progress(*c)
	return c.Records
}

// The bounds on attempts in a row. Somebody waits for the command, and can type it again. A
// failure at the start is more likely a wrong setting than an outage.
const (
	firstTries = 3
	laterTries = 10
)

// retry calls try with the sink's timeout and backoff, until it succeeds or fails for good.
func (j *job) retry(ctx context.Context, tries int, try func(context.Context) error) error {
	c := j.settings()
	waits := retry.Schedule{Initial: time.Duration(c.Backoff.Initial), Max: time.Duration(c.Backoff.Max), Jitter: 0.2}
	late := fmt.Errorf("sinks.%s.timeout expired: %w", j.Sink, context.DeadlineExceeded)
	for n := 1; ; n++ {
		limited, cancel := context.WithTimeoutCause(ctx, time.Duration(c.Timeout), late)
		err := try(limited)
		cancel()
		if err == nil || record.IsPermanent(err) || ctx.Err() != nil {
			return err
		}
		if n == tries {
			return fmt.Errorf("failed after %d attempts: %w. Run the same command again to resume the replay", n, err)
		}
		j.Say(fmt.Sprintf("attempt %d of %d failed: %v", n, tries, err))
		if err := retry.Sleep(ctx, waits.Delay(n)); err != nil {
			return err
		}
	}
}
