package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"forebay/sinks"
	"forebay/sinks/format"
)

// The versions of identityFile. They have the same fields. A directory gets splitFormat before its
// first split batch. Version 0.2 cannot see such a batch and would write it again, so it must
// refuse the directory.
const (
	identityFormat = 1
	splitFormat    = 2
)

// identityFile is the content of .forebay.json: the owner of the directory.
type identityFile struct {
	Format  int    `json:"format"`
	Gateway string `json:"gateway"`
	LogID   string `json:"logId"`
	Sink    string `json:"sink"`
	// Node is empty if all nodes share the directory.
	Node string `json:"node,omitempty"`
	// Generation counts the moves of the directory.
	Generation uint64 `json:"generation,omitempty"`
}

func (i *identityFile) claim() sinks.Claim {
	return sinks.Claim{Gateway: i.Gateway, LogID: i.LogID, Sink: i.Sink, Node: i.Node, Generation: i.Generation}
}

// Claim reads the owner of the directory.
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	got, _, err := s.readIdentity(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	return got.claim(), err
}

// wantedIdentity returns the identity that the sink would give a new directory.
func (s *Sink) wantedIdentity() identityFile {
	id := &s.id
	want := identityFile{Format: identityFormat, Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink, Generation: id.Generation}
	if !s.cfg.Shared {
		want.Node = id.Node
	}
	if s.format.Splits() {
		want.Format = splitFormat
	}
	return want
}

// claim takes a directory without an owner, and refuses one with another owner. If several lanes
// claim at once, all of them read the claim of the first.
func (s *Sink) claim(ctx context.Context, id *sinks.Identity) error {
	want := s.wantedIdentity()
	got, err := s.adoptIdentity(ctx)
	fresh := errors.Is(err, fs.ErrNotExist)
	if fresh {
		if err := id.Unclaimed("the owner file " + s.path(identityName) + " does not exist"); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if err := s.stubborn.Do(ctx, func() error { return s.fs.MakeDir(s.cfg.Dir) }); err != nil {
		return err
	}
	if fresh {
		if got, err = s.claimUnowned(ctx, &want); err != nil {
			return err
		}
		if id.Next.Seq > 1 {
			s.cfg.Logger.WarnContext(ctx, "sink is starting in a directory that contains none of its earlier batches",
				"dir", s.cfg.Dir, "next", id.Next.String())
		}
	}
	renamed := id.Was != "" && got.Sink == id.Was
	if renamed {
		got.Sink = want.Sink
	}
	if err := s.compare(&got, &want); err != nil {
		return err
	}
	if renamed || got.Generation < want.Generation || got.Format < want.Format {
		got.Generation, got.Format = max(got.Generation, want.Generation), max(got.Format, want.Format)
		if err := s.writeIdentity(ctx, &got, s.fs.Replace); err != nil {
			return fmt.Errorf("updating the location, sink name or layout in the owner file: %w", err)
		}
	}
	s.identity = got
	return nil
}

// claimUnowned claims a directory without an owner. Another lane may do so at the same time. Both
// then read back the identity that was written first.
func (s *Sink) claimUnowned(ctx context.Context, want *identityFile) (identityFile, error) {
	if foreign := s.checkNoBatches(ctx); foreign != nil && !s.id.Accepted {
		// The files may belong to a lane that has claimed the directory meanwhile.
		got, err := s.adoptIdentity(ctx)
		if errors.Is(err, fs.ErrNotExist) {
			err = foreign
		}
		return got, err
	}
	s.nested = s.nested || s.cfg.HideState
	if err := s.writeIdentity(ctx, want, s.fs.Publish); err != nil && !errors.Is(err, fs.ErrExist) && !otherLayout(err) {
		return identityFile{}, fmt.Errorf("claiming the directory: %w", err)
	}
	return s.adoptIdentity(ctx)
}

// adoptIdentity reads the identity and adopts the layout in which it was found.
func (s *Sink) adoptIdentity(ctx context.Context) (got identityFile, err error) {
	got, nested, err := s.readIdentity(ctx)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		s.nested = nested
	}
	return got, err
}

func (s *Sink) writeIdentity(ctx context.Context, id *identityFile, rename func(tmp, final string) error) error {
	content, err := json.Marshal(id)
	if err != nil {
		return fmt.Errorf("encoding the owner file: %w", err)
	}
	own := s.ownDir()
	if s.nested {
		if err := s.stubborn.Do(ctx, func() error { return s.fs.MakeDir(own) }); err != nil {
			return err
		}
	}
	return s.writeSmall(ctx, s.tmpName(tmpIdentity), identityName, append(content, '\n'), rename)
}

func (s *Sink) readIdentity(ctx context.Context) (got identityFile, nested bool, err error) {
	content, nested, err := s.findIdentity(ctx)
	if err != nil {
		return got, nested, fmt.Errorf("reading the directory's owner file: %w", err)
	}
	path := filepath.Join(s.cfg.Dir, identityName)
	if nested {
		path = filepath.Join(path, nestedIdentity)
	}
	got, err = s.parseIdentity(content, path)
	return got, nested, err
}

func (s *Sink) parseIdentity(content []byte, path string) (got identityFile, err error) {
	if err := json.Unmarshal(content, &got); err != nil {
		if s.id.Sink == "" { // Claim runs before Open, and needs the file to recognize a move
			return got, sinks.Permanent(fmt.Errorf("cannot parse the owner file %s (%w): restore it from a backup", path, err))
		}
		return got, sinks.Permanent(fmt.Errorf("cannot parse the owner file %s (%w): restore it from a backup, or remove it and run `forebay sinks resume %s`, which prints the next step",
			path, err, s.id.Sink))
	}
	if got.Format != identityFormat && got.Format != splitFormat {
		return got, sinks.Permanent(fmt.Errorf("%s has format %d, which this version of Forebay does not support: use the version that wrote the file",
			path, got.Format))
	}
	return got, nil
}

// checkNoBatches refuses a directory that has no owner but holds a batch or a cursor.
func (s *Sink) checkNoBatches(ctx context.Context) error {
	var found string
	err := s.stubborn.Do(ctx, func() error {
		return s.fs.List(s.cfg.Dir, func(name string) {
			if _, ok := format.BatchOf(name); ok || isCursor(name) {
				found = name
			}
		})
	})
	if err != nil {
		return fmt.Errorf("listing the directory: %w", err)
	}
	if found != "" {
		return sinks.Permanent(fmt.Errorf("%s contains %s, but no owner file (%s): %w: move the files out of the directory, or %s",
			s.cfg.Dir, found, identityName, sinks.ErrForeign, sinks.Elsewhere("directory")))
	}
	return nil
}

func (s *Sink) compare(got, want *identityFile) error {
	of := got.claim().Differs(want.claim(), "set shared = true if all nodes access the same directory")
	if of == "" {
		return nil
	}
	advice := sinks.Elsewhere("directory")
	// The directory of a lost log has the positions that an adoption needs, so it must stay.
	if lostLog := got.Gateway == want.Gateway && got.Sink == want.Sink && got.LogID != want.LogID; !lostLog {
		advice += "; or, if you are certain that nothing else delivers to this directory, move all files out of it, including those whose names start with a dot"
	}
	return sinks.Permanent(fmt.Errorf("%w: it belongs to %s: %s", sinks.ErrForeign, of, advice))
}
