package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// Missing describes the records of one sink whose rows are missing.
type Missing struct {
	Sink string `json:"sink"`
	// Deletion lists those that can be accepted as deleted.
	Deletion api.Deletion `json:"-"`
	// ID is set by the caller, once it has stored the deletion.
	ID string `json:"id,omitempty"`
	// Records counts the records in Deletion, and Ranges spans them in each partition.
	Records int            `json:"records"`
	Ranges  []record.Range `json:"ranges"`
	// Present counts the records or keys whose rows are as expected.
	Present int64 `json:"present"`
	// Unaccepted counts the other records or keys with missing rows. Warnings explains them.
	Unaccepted int64    `json:"unaccepted"`
	Warnings   []string `json:"warnings"`
}

// search joins the results of the audits from the log and from Kafka.
type search struct {
	Missing
	hasher  deletions.Hasher
	records map[partition]map[deletions.Record]bool
	// early counts the missing records from before the sink's first rows.
	early int64
}

// begin returns nil if the audit is no search.
func (s *search) begin(check *sinkCheck) *missingRecords {
	if s == nil {
		return nil
	}
	return &missingRecords{search: s, check: check, candidates: check.audit.scratch.newSorter(byOffset)}
}

// FindMissing lists the records whose rows are missing from the destination of cfg.Sink. It reads both
// the log and Kafka, because a repair can deliver records from either. cfg.FromKafka selects the one
// that must be readable.
func FindMissing(ctx context.Context, cfg Config) (*Missing, error) {
	s := &search{records: map[partition]map[deletions.Record]bool{}}
	s.Missing = Missing{Sink: cfg.Sink, Ranges: []record.Range{}, Warnings: []string{}}
	s.Deletion = api.Deletion{ID: deletions.NewID(), At: time.Now().UTC().Truncate(time.Millisecond), Partial: !cfg.Since.Oldest}
	s.hasher = deletions.NewHasher(s.Deletion.ID)
	cfg.search, cfg.Delivered, cfg.scratch.Dir = s, true, TempDir(cfg.File.Node.DataDir)
	for _, fromKafka := range []bool{cfg.FromKafka, !cfg.FromKafka} {
		if err := s.read(ctx, cfg, fromKafka); err != nil {
			return nil, fmt.Errorf("sink %s: %w", cfg.Sink, err)
		}
	}
	s.conclude()
	return &s.Missing, nil
}

// read runs the audit from one source.
func (s *search) read(ctx context.Context, cfg Config, fromKafka bool) (err error) {
	isRequired := cfg.FromKafka == fromKafka
	a := &audit{Config: cfg}
	a.FromKafka = fromKafka
	if err := a.awaitDeliveries(ctx); err != nil {
		return err
	}
	if err := a.checkSearchable(); err != nil {
		return err
	}
	if !isRequired && !a.fitSince() {
		return nil
	}
	defer a.close()
	if _, err := a.compareAll(ctx); err != nil {
		return err
	}
	check := a.sinks[0]
	switch cause := check.whyUnsearched(); {
	case cause == nil:
		return check.missing.collect(ctx)
	case isRequired:
		return cause
	case !errors.Is(cause, errNoKafka):
		s.Deletion.Partial = true
		s.warn("The records in %s were not examined, so a repair may still restore rows from there: %s.", sourceName(fromKafka), record.Reveal(api.OneLine(cause)))
	}
	return nil
}

func sourceName(isKafka bool) string {
	if isKafka {
		return "Kafka"
	}
	return "the log"
}

// checkSearchable fails while a repair may be the reason for missing rows.
func (a *audit) checkSearchable() error {
	for _, v := range a.views {
		sink, isKnown := v.Sink(a.Sink)
		if !isKnown {
			return errors.New("the sink is not registered in the log yet: start or reload the gateway with this configuration")
		}
		if err := destinations.CheckDeletionsCanChange(v, sink); err != nil {
			return err
		}
	}
	return nil
}

// fitSince adapts the start to the source that the operator has not chosen, and reports whether that is possible.
func (a *audit) fitSince() bool {
	if a.FromKafka {
		return a.Since.Batches == nil
	}
	isReleased := func(v *view) bool {
		_, err := firstBatch(a.Since, v)
		return err != nil
	}
	if slices.ContainsFunc(a.views, isReleased) {
		a.Since = logpoint.Point{Oldest: true}
	}
	return true
}

// whyUnsearched returns nil if the rows that the check has not found are certain to be missing.
func (s *sinkCheck) whyUnsearched() error {
	switch {
	case s.cause != nil:
		return s.cause
	case s.has(Absent) && s.has(Unknown) && (s.traits.Anonymous || s.hasKeys()):
		return errors.New("the destination also has rows that match no record, and those may be the missing rows with other values or keys: " +
			"remove or correct them first, as " + auditCommand("--sink", hint.Word(s.Sink)) + " describes")
	}
	return s.missing.failure
}

// collect adds the records of which every write is a candidate.
func (m *missingRecords) collect(ctx context.Context) error {
	var last item
	var writes int
	var shared int64
	seen := map[int]bool{} // a record that was delivered twice has each write twice
	endRecord := func() error {
		defer clear(seen)
		if len(seen) < writes {
			shared++
		} else if len(seen) > 0 {
			return m.list(m.check.shares[last.stream].partition, deletions.Record{Offset: last.offset, Hash: deletions.Hash(last.digest)})
		}
		return nil
	}
	err := m.candidates.Drain(ctx, func(it item) error {
		r := restReader{it.rest}
		ofRecord, index := r.number(), r.number()
		writer, offset := m.check.shares[r.number()], int64(r.word())
		if offset < writer.began && !m.check.audit.SinceStated {
			m.early++
			return nil
		}
		if byOffset(it, last) != 0 {
			if err := endRecord(); err != nil {
				return err
			}
		}
		last, writes, seen[index] = it, ofRecord, true
		return nil
	})
	if err == nil {
		err = endRecord()
	}
	m.Unaccepted = max(m.Unaccepted, m.unclear+shared)
	m.Present = max(m.Present, m.check.Equal)
	m.noteDoubts()
	return err
}

func (s *search) list(p partition, r deletions.Record) error {
	if s.records[p] == nil {
		s.records[p] = map[deletions.Record]bool{}
	}
	if !s.records[p][r] {
		s.records[p][r] = true
		s.Records++
	}
	if s.Records > deletions.MaxRecords {
		return fmt.Errorf("the rows of more than %d records are missing, which is more than one deletion can list. "+
			"If something removes old rows regularly, set expiresAfter for the sink. Otherwise, limit the range with --since", deletions.MaxRecords)
	}
	return nil
}

// noteDoubts says what the list may get wrong.
func (m *missingRecords) noteDoubts() {
	s := m.check
	if s.remapped && s.has(Absent) {
		m.warn("The sink has used another mapping before. Rows that the earlier mapping filtered out, or wrote with other keys, also count as missing.")
	}
	if s.excused.has(unmappable) {
		m.warn("The current mapping refuses %d records that were delivered, so their rows may not have been examined.", s.excused.count[unmappable])
	}
	if s.audit.FromKafka && s.has(Absent) && s.hasOmittedRefusals() {
		m.warn("The sink has dropped records or sent dead letters. Their rows also count as missing if the log no longer lists their refusals.")
	}
	if !s.audit.FromKafka && s.hasUnexaminedPosts() {
		m.Deletion.Partial = true
		m.warn("The records that were received over HTTP in some batches were not examined, for example because the sink had another name. " +
			"A rewind over those batches may restore their rows, until the log has released them.")
	}
	isOfSink := func(ref state.ParkedRef) bool { return ref.Sink == s.Sink }
	if slices.ContainsFunc(s.audit.views, func(v *view) bool { return slices.ContainsFunc(v.Parked(), isOfSink) }) {
		m.warn("The sink has parked records. Check them with %s, and discard any that contain the deleted data.",
			hint.Command("parked list", nil, "--sink", hint.Word(s.Sink)))
	}
}

func (s *sinkCheck) hasOmittedRefusals() bool {
	return slices.ContainsFunc(s.audit.views, func(v *view) bool {
		sink, _ := v.Sink(s.Sink)
		return sink.Dropped+sink.Sent > 0
	})
}

// hasUnexaminedPosts reports whether the log has delivered batches that neither source can compare.
func (s *sinkCheck) hasUnexaminedPosts() bool {
	wasRenamed := slices.ContainsFunc(s.audit.views, func(v *view) bool { return destinations.WasRenamed(v, s.Sink) })
	hasSkipped := (wasRenamed && s.excused.has(beforeStart)) || s.excused.has(forgottenRefusals)
	return hasSkipped && s.audit.File.TakesPosts(s.Sink)
}

func (s *search) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(s.Warnings, text) {
		s.Warnings = append(s.Warnings, text)
	}
}

func (s *search) conclude() {
	all := map[partition][]deletions.Record{}
	for _, p := range slices.SortedFunc(maps.Keys(s.records), partition.Compare) {
		span := noOffsets()
		for r := range s.records[p] {
			all[p] = append(all[p], r)
			widen(&span, r.Offset)
		}
		s.Ranges = append(s.Ranges, record.Range{Topic: p.Topic, Partition: p.Number, First: span.First, Last: span.Last})
	}
	s.Deletion.Partitions = deletions.Pack(all)
	if s.Unaccepted > 0 {
		s.warn("%d records with missing rows cannot be accepted, so a repair would restore those rows. A record is accepted only if all of its rows are missing, "+
			"and if no other row has its offset or a key that differs only in case or accents.", s.Unaccepted)
	}
	if s.early > 0 {
		s.warn("Kafka has %d records that are older than the sink's first rows. They are not included, because the sink may have started later. "+
			"If the sink did receive them, add --since oldest.", s.early)
	}
}
