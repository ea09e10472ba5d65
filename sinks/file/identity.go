package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"forebay/sinks"
)

// These are the versions of identityFile, which have the same fields. A directory is upgraded to
// splitFormat before its first split batch. Version 0.2 must refuse such a directory, because it
// cannot see a split batch and would write it again.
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

// ownerFile reads, checks and writes the file that records which sink owns the directory.
type ownerFile struct{ sink *Sink }

func (s *Sink) owner() ownerFile { return ownerFile{s} }

// Claim reads the owner of the directory.
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	got, _, err := s.owner().read(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	return got.claim(), err
}

// wanted returns the identity that the sink would write to a new directory.
func (o ownerFile) wanted() identityFile {
	s := o.sink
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

// claim takes ownership of a directory that has no owner, and refuses one that has another owner.
// If several lanes claim the directory at once, all of them read the claim that was written first.
func (o ownerFile) claim(ctx context.Context, id *sinks.Identity) error {
	s := o.sink
	want := o.wanted()
	got, err := o.load(ctx)
	fresh := errors.Is(err, fs.ErrNotExist)
	if fresh {
		if err := id.Unclaimed("the owner file " + s.dir.path(identityName) + " does not exist"); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if err := s.dir.stubborn.Do(ctx, func() error { return s.dir.fs.MakeDir(s.cfg.Dir) }); err != nil {
		return err
	}
	if fresh {
		if got, err = o.claimUnowned(ctx, &want); err != nil {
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
	if err := o.compare(&got, &want); err != nil {
		return err
	}
	if renamed || got.Generation < want.Generation || got.Format < want.Format {
		got.Generation = max(got.Generation, want.Generation)
		got.Format = max(got.Format, want.Format)
		if err := o.write(ctx, &got, s.dir.fs.Replace); err != nil {
			return fmt.Errorf("updating the location, sink name or layout in the owner file: %w", err)
		}
	}
	s.identity = got
	return nil
}

// claimUnowned claims a directory that has no owner. Another lane may do so at the same time, in
// which case both read back the identity that was written first.
func (o ownerFile) claimUnowned(ctx context.Context, want *identityFile) (identityFile, error) {
	s := o.sink
	if foreign := s.dir.checkNoBatches(ctx); foreign != nil && !s.id.Accepted {
		// The files may belong to a lane that has claimed the directory meanwhile.
		got, err := o.load(ctx)
		if errors.Is(err, fs.ErrNotExist) {
			err = foreign
		}
		return got, err
	}
	s.dir.nested = s.dir.nested || s.cfg.HideState
	err := o.write(ctx, want, s.dir.fs.Publish)
	lostRace := errors.Is(err, fs.ErrExist) || otherLayout(err)
	if err != nil && !lostRace {
		return identityFile{}, fmt.Errorf("claiming the directory: %w", err)
	}
	return o.load(ctx)
}

// load reads the identity, and switches the sink to the layout in which the identity was found.
func (o ownerFile) load(ctx context.Context) (got identityFile, err error) {
	got, nested, err := o.read(ctx)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		o.sink.dir.nested = nested
	}
	return got, err
}

func (o ownerFile) write(ctx context.Context, id *identityFile, rename func(tmp, final string) error) error {
	s := o.sink
	content, err := json.Marshal(id)
	if err != nil {
		return fmt.Errorf("encoding the owner file: %w", err)
	}
	own := s.dir.ownDir()
	if s.dir.nested {
		if err := s.dir.stubborn.Do(ctx, func() error { return s.dir.fs.MakeDir(own) }); err != nil {
			return err
		}
	}
	return s.writeSmall(ctx, s.tmpName(tmpIdentity), identityName, append(content, '\n'), rename)
}

func (o ownerFile) read(ctx context.Context) (got identityFile, nested bool, err error) {
	content, nested, err := o.sink.dir.findIdentity(ctx)
	if err != nil {
		return got, nested, fmt.Errorf("reading the directory's owner file: %w", err)
	}
	path := filepath.Join(o.sink.cfg.Dir, identityName)
	if nested {
		path = filepath.Join(path, nestedIdentity)
	}
	got, err = o.parse(content, path)
	return got, nested, err
}

func (o ownerFile) parse(content []byte, path string) (got identityFile, err error) {
	if err := json.Unmarshal(content, &got); err != nil {
		if o.sink.id.Sink == "" { // Claim runs before Open, and needs the file to recognize a move
			return got, sinks.Permanent(fmt.Errorf("cannot parse the owner file %s (%w): restore it from a backup", path, err))
		}
		return got, sinks.Permanent(fmt.Errorf("cannot parse the owner file %s (%w): restore it from a backup, or remove it and run `forebay sinks resume %s`, which prints the next step",
			path, err, o.sink.id.Sink))
	}
	if got.Format != identityFormat && got.Format != splitFormat {
		return got, sinks.Permanent(fmt.Errorf("%s has format %d, which this version of Forebay does not support: use the version that wrote the file",
			path, got.Format))
	}
	return got, nil
}

// compare refuses a directory whose owner is not the wanted one.
func (o ownerFile) compare(got, want *identityFile) error {
	of := got.claim().Differs(want.claim(), "set shared = true if all nodes access the same directory")
	if of == "" {
		return nil
	}
	advice := sinks.Elsewhere("directory")
	// The directory of a lost log has the positions that an adoption needs, so it must stay.
	lostLog := got.Gateway == want.Gateway && got.Sink == want.Sink && got.LogID != want.LogID
	if !lostLog {
		advice += "; or, if you are certain that nothing else delivers to this directory, move all files out of it, including those whose names start with a dot"
	}
	return sinks.Permanent(fmt.Errorf("%w: it belongs to %s: %s", sinks.ErrForeign, of, advice))
}
