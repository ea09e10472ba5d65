package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"forebay/sinks"
	"forebay/sinks/format"
)

// This file serves a sink whose own objects lie apart from its files: see Config.State.

// stateKey returns the key that names the folder of the state, such as statePrefix.
func (c *Config) stateKey() string {
	return "state" + strings.ToUpper(c.FolderKey[:1]) + c.FolderKey[1:]
}

// folderKeys names the keys that no two sinks may share.
func (c *Config) folderKeys() string {
	if c.State == nil {
		return c.FolderKey
	}
	return c.FolderKey + " and " + c.stateKey()
}

// fileTag returns the part of a file's name that tells our log from others. It is "" if an owner
// guards the files' folder. Without either, another log's batch 1 would pass for ours.
func (s *Sink) fileTag() string {
	if s.cfg.State == nil {
		return ""
	}
	return "." + s.termEntry().rest
}

func (s *Sink) fileName(m *manifest, of format.File) string {
	id := s.batchID(m.seq)
	name := s.cfg.Format.Name(id, m.revision, of)
	end := strings.LastIndex(name, id.String()) + len(id.String())
	return name[:end] + s.fileTag() + name[end:]
}

// checkApart refuses a second state beside the files. A leader that uses that one would not be
// fenced by ours.
func (s *Sink) checkApart(ctx context.Context) error {
	if s.cfg.State == nil {
		return nil
	}
	beside := s.visitor(s.id)
	beside.state = s.store
	got, _, err := beside.findOwner(ctx)
	if errors.Is(asAbsent(err), sinks.ErrAbsent) {
		return nil
	}
	if _, err := s.judge(ctx, got, err); err != nil {
		return err
	}
	return fmt.Errorf("%[1]s is set, but _forebay/ is still under %[2]s: pause the sink, move _forebay/ from %[2]s to %[1]s, and resume the sink; "+
		"or remove %[1]s from the configuration",
		s.cfg.stateKey(), s.cfg.FolderKey)
}
