// Package store implements the sink for object stores. A kind such as s3 provides a [Store], and
// this package implements everything else: ownership, fencing, exactly-once delivery and the cursor
// for consumers.
// # What a consumer sees
//
//	[<folder>/]batch-<lane>-<20 digits>.<format>   a file of a batch, which is never rewritten
//	_forebay/_cursor-<lane>-<20 digits>            the first batch that may still be incomplete
//
// A lane may briefly have several cursor objects, in which case the highest one applies. A consumer
// may read a file as soon as it exists, but may move or delete only the files of batches below the
// cursor.
// # Delivery
// The sink first uploads the files of a batch without completing the uploads. After settle returns,
// it writes the batch's manifest, unless a manifest already exists. The manifest lists the uploads,
// and its name does not depend on the format, so the first manifest to be written determines the
// content of the batch. Only the uploads in that manifest are ever completed, and any sink instance
// that finds the manifest can complete them. DESIGN.md explains why a crash at any step is safe.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

// DefaultPartBytes is the size of the parts of an upload, unless [Config] says otherwise.
const DefaultPartBytes = 8 << 20

// Config is the argument of [New].
type Config struct {
	Store Store
	// State is the folder that holds _forebay/. With nil, that is Store. Otherwise it must be
	// another folder, and the names of the files get a tag of the log.
	State Store
	// FolderKey is the key that names the folder, for messages. The default is "prefix".
	FolderKey string
	// Destination names the store's folder, for [sinks.Sink.Destination] and for messages.
	Destination string
	// Format writes the files.
	Format *format.Format
	// PartBytes is the size of the parts of an upload. A file may have 10,000 parts.
	PartBytes int
	// Logger already carries the sink's name. It may be nil.
	Logger *slog.Logger
}

// Sink delivers one lane into a store. Package sinks has the rules for calling it.
type Sink struct {
	cfg Config
	// store has the files of the batches, and state the sink's own objects.
	store, state Store
	uploader     *Uploader

	// These fields change only in Open and Close.
	open  bool
	id    sinks.Identity
	owner owner

	// mu guards the rest. It is never held during a call of the store.
	mu sync.Mutex
	at progress
	// littered holds the batches that may have left uploads behind.
	littered map[uint64]bool
	// positions holds those of the newest manifests.
	positions map[manifestID]string
}

var (
	_ sinks.Overlapper = (*Sink)(nil)
	_ sinks.Advancer   = (*Sink)(nil)
	_ sinks.Watcher    = (*Sink)(nil)
	_ sinks.Adoptable  = (*Sink)(nil)
)

// New returns a sink. It does not touch the store.
func New(cfg Config) *Sink {
	cfg.FolderKey = cmp.Or(cfg.FolderKey, "prefix")
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	s := &Sink{cfg: cfg, store: cfg.Store, state: cfg.State, uploader: NewUploader(cfg.PartBytes)}
	if s.state == nil {
		s.state = s.store
	}
	s.followInspector()
	return s
}

// Destination implements [sinks.Sink].
func (s *Sink) Destination() string { return s.cfg.Destination }

// OverlapsBatches implements [sinks.Overlapper].
func (s *Sink) OverlapsBatches() {}

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) { return s.cfg.Format.Preview(), nil }

// Warnings implements [sinks.Warner]. It includes those of a store that is one too.
func (s *Sink) Warnings() []string {
	warnings := s.cfg.Format.Warnings()
	for _, store := range []Store{s.cfg.Store, s.cfg.State} {
		if warner, ok := store.(sinks.Warner); ok {
			warnings = append(warnings, warner.Warnings()...)
		}
	}
	return warnings
}

// NoticeSet returns the notices that the gateway shows and saves.
func (s *Sink) NoticeSet() *notice.Set { return s.cfg.Format.NoticeSet() }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return s.cfg.Format.Notices() }

// codedInspector is a built-in [Inspector], whose notices have codes.
type codedInspector interface{ CodedNotices() []notice.Notice }

func (s *Sink) followInspector() {
	switch inspector := s.store.(type) {
	case codedInspector:
		s.NoticeSet().Follow(inspector.CodedNotices)
	case Inspector:
		s.NoticeSet().Follow(func() []notice.Notice { return notice.FromTexts(inspector.Notices()) })
	}
}

// Open claims the store and fences lower terms. It completes the batches that a crash has left
// unfinished, and moves the lane's cursor up to the log's.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.open {
		return errors.New("the sink is already open")
	}
	if id.Next.Seq == 0 {
		id.Next = record.BatchID{Lane: id.Lane, Seq: 1}
	}
	s.reset(id)
	s.cfg.Format.ReviewNotices()
	if err := s.openLane(ctx); err != nil {
		return fmt.Errorf("opening %s: %w", s.cfg.Destination, err)
	}
	s.open = true
	return nil
}

func (s *Sink) reset(id sinks.Identity) {
	s.id, s.at = id, progress{}
	s.littered, s.positions = map[uint64]bool{}, map[manifestID]string{}
}

func (s *Sink) openLane(ctx context.Context) error {
	if err := s.claim(ctx); err != nil {
		return err
	}
	v, err := s.fence(ctx)
	if err != nil {
		return err
	}
	newest := v.newest()
	advice := sinks.Elsewhere(s.cfg.folderKeys())
	if !s.id.Claimed {
		advice = "if the sink was removed and added again, move all objects out of the " + s.cfg.folderKeys() +
			", including _forebay/, and retry, so that the destination is refilled from the log; or " + advice
	}
	if err := cmp.Or(s.id.CheckNext(v.cursor, advice), s.id.CheckHeld(newest, advice)); err != nil {
		return err
	}
	s.at = progress{cursor: v.cursor, offered: newest, tried: newest}
	has, err := s.completeAll(ctx, v, cmp.Or(v.cursor, s.id.Next.Seq), newest+1)
	if err != nil {
		return err
	}
	if v.cursor == 0 {
		has = 0 // nothing says which earlier batches it has
	}
	positions := s.id.Positions
	if s.id.Unmarked > 0 && s.id.Unmarked <= has && has < s.id.Next.Seq { // the rest was empty
		has = s.id.Next.Seq
		if positions == "" {
			positions, err = s.positionsBelow(ctx, v, has)
		}
	}
	if err := cmp.Or(err, s.id.CheckHas(has)); err != nil {
		return err
	}
	if err := s.moveCursor(ctx, v, s.id.Next.Seq, positions); err != nil {
		return err
	}
	if err := s.restate(ctx); err != nil {
		return err
	}
	s.sweep(ctx, s.id.Next.Seq, true)
	if inspector, ok := s.store.(Inspector); ok {
		return inspector.Inspect(ctx)
	}
	return nil
}

// Close implements [sinks.Sink].
func (s *Sink) Close() error {
	if s.open {
		s.catchUp()
	}
	s.open = false
	s.store.Close()
	if s.cfg.State != nil {
		s.state.Close()
	}
	return nil
}

// batchID names a batch of the lane.
func (s *Sink) batchID(seq uint64) record.BatchID { return record.BatchID{Lane: s.id.Lane, Seq: seq} }

// redact takes the store's error from a call about the files of batches. It marks the error as
// private if it may name a file whose folder quotes a record.
func (s *Sink) redact(err error) error {
	if _, redacted := err.(*NamelessError); redacted { //nolint:errorlint // a wrapper may add a name
		return err
	}
	return s.cfg.Format.Discreet(err)
}
