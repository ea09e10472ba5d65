package store

import (
	"context"
	"errors"
	"iter"

	"forebay/internal/readback"
)

// ReadBack lets an audit read the files, if the store can stream them. Get is for small objects.
func (s *Sink) ReadBack(context.Context) (readback.Reader, error) {
	folder, ok := s.store.(readback.Folder)
	if !ok {
		return nil, errors.New("this kind of store does not support reading files back")
	}
	if readback.AbilitiesOf(folder).FindFiles == nil {
		folder = listedByPrefix{Folder: folder, objects: s.store}
	}
	return s.cfg.Format.ReadBack(folder), nil
}

// listedByPrefix finds the files of a store whose listings cost only what they return.
type listedByPrefix struct {
	readback.Folder
	objects Objects
}

// Abilities implements [readback.Capable].
func (l listedByPrefix) Abilities() readback.Abilities {
	abilities := readback.AbilitiesOf(l.Folder)
	abilities.FindFiles = l.findFiles
	return abilities
}

func (l listedByPrefix) findFiles(ctx context.Context, prefix string, _ iter.Seq[string], each func(name string) error) error {
	for name, err := range l.objects.List(ctx, prefix) {
		if err == nil {
			err = each(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
