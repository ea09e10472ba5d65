// Package file implements the sink that writes each batch to a file in a directory.
// # What a consumer sees
//
//	batch-<lane>-<20 digits>.<format>[.gz|.zst]   a complete batch, which is never rewritten
//	cursor-<lane>                                 the first batch that must not be removed yet, and LF
//
// If a path is configured, a batch has one file in the folder of each partition. Those files
// receive their final names one at a time, so a batch is guaranteed to be complete only when it is
// below the cursor.
// A consumer may read a file as soon as the file has its final name, but may move or delete only
// the files of batches below the lane's cursor. A batch at or above the cursor may be redelivered,
// and the sink would then write a removed file again.
// All other files belong to the sink:
//
//	.forebay.json                               the owner: gateway, log and sink
//	.lane-<lane>                                the lane's lock, term, mark and positions
//	.tmp-<lane>-<seq>.<opening>-<term>-<node>   a batch that is being written
//	.files-<lane>                               the list of files of an unfinished split batch
//
// If [Config.HideState] is set when the directory is first claimed, the directory contains only
// batches, and all other files are stored in a folder named .forebay.json. If the setting is
// enabled later, its only effect is to rename the cursor to .cursor-<lane>.
// # Delivery
// The sink achieves exactly-once delivery through file names. It writes a batch under a temporary
// name and syncs the file. It then assigns the final name with an operation that fails if the name
// already exists, and syncs the directory. A batch is considered delivered if it has a file with
// any suffix. A batch without records does not create a file.
// After a term has opened the sink, all lower terms are fenced and can no longer publish a batch.
// DESIGN.md explains why a crash at any step is safe.
// The file system must support exclusive rename or hard links, flock, and a working fsync. Common
// local file systems meet these requirements, and so does NFS version 4.
package file

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"forebay/internal/base/systemd"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
)

// Compression is the compression of the files.
type Compression = format.Compression

// The compression codecs for line formats. Package format defines an additional one for Parquet.
const (
	None = format.None
	Gzip = format.Gzip
	Zstd = format.Zstd
)

// Config is the argument of [New]. [Settings] is its form in a configuration file.
type Config struct {
	// Dir is the directory, which no other sink may use. Open creates it if it is missing.
	Dir string
	// Format is the format of the files. The default is jsonl.
	Format lines.Format
	// Compression is the codec with which the files are compressed. The default is none.
	Compression Compression
	// Encoding applies to key, value and header values in jsonl, and to byte columns in csv. The
	// default is base64, which carries any bytes.
	Encoding lines.Encoding
	// Lines overrides the encoding for value, key or headers. It also determines how the raw format
	// handles line breaks.
	Lines lines.Options
	// Layout splits a batch into partitions, and configures Parquet files.
	Layout format.Layout
	// HideState hides the sink's own files from consumers that read the whole directory. It may
	// change from one opening to the next.
	HideState bool
	// Shared is true if all nodes see the same directory, as over NFS.
	Shared bool
	// Mapper transforms each record. Without one, records are written as they are.
	Mapper sinks.Mapper
	// Logger already carries the sink's name. It may be nil.
	Logger *slog.Logger
}

// undoTimeout bounds Close, and the cleanup after a failed attempt.
const undoTimeout = time.Second

// Sink is the file sink of one lane. Package sinks describes the rules for calling it.
type Sink struct {
	cfg    Config
	format *format.Format
	dir    directory

	// These fields are valid between Open and Close.
	open    bool
	opening uint64 // the number of this Open within the process
	id      sinks.Identity
	lane    laneFile
	// next is the cursor. All batches below it are delivered.
	next uint64
	// storedCursor is the value that was last read or written under this sink's name for the
	// cursor. It is below next while Open finds a higher one under the other name.
	storedCursor uint64
	// published contains the batches at or above next that have a file. No other writer can add
	// one, because lower terms are fenced. The exception is a publication whose outcome is unknown,
	// and mustRescan is true after such a publication.
	published  map[uint64]struct{}
	mustRescan bool
	// listed is true if the lane may have a list of files. See split.go.
	listed bool
	// dirID and identity are what Open found. mark is the mark as last read or written.
	dirID    dirID
	identity identityFile
	mark     mark
	// slots are the positions as last read or written.
	slots slots
}

// New checks cfg and returns an unopened sink. It does not access the file system.
func New(cfg Config) (*Sink, error) {
	var errs []error
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Dir == "" {
		errs = append(errs, errors.New("dir is required"))
	} else if dir, err := filepath.Abs(cfg.Dir); err != nil {
		errs = append(errs, fmt.Errorf("dir: %w", err))
	} else {
		cfg.Dir = dir
	}
	form, err := format.New(cfg.formatConfig())
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	return &Sink{cfg: cfg, format: form, dir: directory{root: cfg.Dir, fs: osFS{}}}, nil
}

// detached returns an unopened sink for the same directory. It shares no state with s, so it can
// examine the directory without disturbing a delivery.
func (s *Sink) detached(id sinks.Identity) *Sink {
	return &Sink{cfg: s.cfg, format: s.format, dir: directory{root: s.cfg.Dir, fs: s.dir.fs}, id: id}
}

func (c *Config) formatConfig() format.Config {
	return format.Config{
		Format: c.Format, Compression: c.Compression, Encoding: c.Encoding,
		Lines: c.Lines, Layout: c.Layout, Mapper: c.Mapper, Logger: c.Logger,
	}
}

// TakesOpenBatches implements [sinks.OpenBatchTaker]. The temporary file grows with the batch.
func (s *Sink) TakesOpenBatches() {}

// Destination returns the absolute path of the directory.
func (s *Sink) Destination() string { return destinationOf(s.cfg.Dir) }

func destinationOf(dir string) string {
	dir, _ = filepath.Abs(dir) // fails only without a working directory, which New reports
	return "file:" + dir
}

// Open claims the directory for the lane, fences lower terms and removes their temporary files.
// Then it moves the lane's cursor up to the log's.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.open {
		return errors.New("the sink is already open")
	}
	if id.Node == "" || strings.ContainsAny(id.Node, "/\x00") {
		return sinks.Permanent(fmt.Errorf("node ID %q cannot be used in a file name", id.Node))
	}
	if id.Next.Seq == 0 {
		id.Next = record.BatchID{Lane: id.Lane, Seq: 1}
	}
	s.id = id
	s.opening = openings.Add(1)
	s.next = 0
	s.published = map[uint64]struct{}{}
	s.mustRescan = false
	s.format.ReviewNotices()
	if err := s.openDir(ctx); err != nil {
		err = systemd.OwnSandbox().ExplainWrite(err, s.cfg.Dir)
		return fmt.Errorf("opening %s: %w", s.cfg.Dir, errors.Join(explain(err), s.closeLane()))
	}
	s.open = true
	return nil
}

func (s *Sink) openDir(ctx context.Context) error {
	id := &s.id
	if err := s.owner().claim(ctx, id); err != nil {
		return err
	}
	hasOther, err := s.takeLane(ctx)
	if err != nil {
		return err
	}
	if err := s.compareCursor(); err != nil {
		return err
	}
	if err := s.finishAttempts(ctx); err != nil {
		return err
	}
	if err := s.compareWithLog(); err != nil {
		return err
	}
	if id.Positions != "" && s.aboveHeld() <= id.Next.Seq {
		if err := s.storePositions(ctx, id.Next.Seq, id.Positions); err != nil {
			return err
		}
	}
	if err := s.advance(ctx, id.Next); err != nil {
		return err
	}
	if hasOther {
		if err := s.renameCursor(ctx); err != nil {
			return err
		}
	}
	if s.mark.next == s.next {
		return nil
	}
	return s.writeMark(ctx, mark{next: s.next, delivered: s.mark.delivered}, true)
}

// takeLane fences lower terms, and reads the lane's state. hasOther is true if a cursor exists
// under the name that this sink does not use.
func (s *Sink) takeLane(ctx context.Context) (hasOther bool, err error) {
	err = s.dir.stubborn.Do(ctx, func() (err error) {
		s.dirID, err = s.dir.fs.DirID(s.cfg.Dir)
		return err
	})
	if err != nil {
		return false, err
	}
	if err := s.openLane(ctx); err != nil {
		return false, err
	}
	if err := s.readMark(ctx); err != nil {
		return false, err
	}
	if err := s.readPositions(ctx); err != nil {
		return false, err
	}
	return s.readCursors(ctx)
}

// finishAttempts completes or removes what earlier attempts have left.
func (s *Sink) finishAttempts(ctx context.Context) error {
	s.listed = true // complete the list first, because its temporary files are not stale
	if err := s.splits().completeList(ctx); err != nil {
		return err
	}
	return s.removeStale(ctx)
}

// compareWithLog refuses a directory that has more or fewer batches than the log expects.
func (s *Sink) compareWithLog() error {
	held := s.mark.delivered
	for seq := range s.published {
		held = max(held, seq)
	}
	if err := s.id.CheckHeld(held, sinks.Elsewhere("directory")); err != nil {
		return err
	}
	from := s.firstUnmarked()
	if from > 0 {
		from = s.firstMissing(from, s.id.Held)
	}
	return s.id.CheckHas(from)
}

// removeStale removes the temporary files of earlier attempts. It also notes which batches have a
// file.
func (s *Sink) removeStale(ctx context.Context) error {
	var leftovers []string
	note := func(name string) {
		if stale(name, &s.id) {
			leftovers = append(leftovers, name)
		}
	}
	if s.dir.nested { // list this folder first, so that a file published meanwhile appears in the next listing
		own := s.dir.ownDir()
		err := s.dir.stubborn.Do(ctx, func() error { return s.dir.fs.List(own, func(name string) { note("." + name) }) })
		if err != nil {
			return fmt.Errorf("listing %s: %w", own, err)
		}
	}
	if err := s.scan(ctx, note); err != nil {
		return err
	}
	for _, name := range leftovers {
		if err := s.dir.stubborn.Do(ctx, func() error { return removeIfThere(s.dir.fs, s.dir.path(name)) }); err != nil {
			return fmt.Errorf("removing a temporary file left by an earlier attempt: %w", err)
		}
	}
	if len(leftovers) > 0 {
		s.cfg.Logger.InfoContext(ctx, "removed temporary files left by unfinished delivery attempts",
			"lane", s.id.Lane, "files", len(leftovers))
		s.mustRescan, s.listed = true, true // one of them may have been published just now
	}
	return nil
}

// scan lists the directory and notes the lane's batches at or above the cursor. It passes each
// name that is not a batch to fn.
func (s *Sink) scan(ctx context.Context, fn func(name string)) error {
	published := map[uint64]struct{}{}
	lane := s.id.Lane
	from := max(s.next, s.id.Next.Seq)
	if known := s.firstUnmarked(); !s.open && known > 0 {
		from = min(from, known) // Open compares these batches with the log
	}
	err := s.dir.stubborn.Do(ctx, func() error {
		return s.dir.fs.List(s.cfg.Dir, func(name string) {
			if id, ok := format.BatchOf(name); !ok {
				fn(name)
			} else if id.Lane == lane && id.Seq >= from {
				published[id.Seq] = struct{}{}
			}
		})
	})
	if err != nil {
		return fmt.Errorf("listing the directory: %w", err)
	}
	s.published = published
	s.mustRescan = false
	return nil
}

// Close closes the lane's lock file. If the directory was just emptied, Close first restores the
// files that the next Open needs. It does not wait for a file system that hangs.
func (s *Sink) Close() error {
	if s.open {
		ctx, cancel := context.WithTimeout(context.Background(), undoTimeout)
		defer cancel()
		if !s.dir.stubborn.Hung() {
			_ = s.verifyDir(ctx) // the next Open reports any problem
		}
	}
	s.open = false
	return s.closeLane()
}

func (s *Sink) closeLane() error {
	lane := s.lane
	s.lane = nil
	if lane == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), undoTimeout)
	defer cancel()
	return s.dir.stubborn.Do(ctx, lane.Close)
}
