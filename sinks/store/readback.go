package store

import (
	"context"
	"errors"

	"forebay/internal/readback"
)

// ReadBack lets an audit read the files, if the store can stream them. Get is for small objects.
func (s *Sink) ReadBack(context.Context) (readback.Reader, error) {
	folder, ok := s.store.(readback.Folder)
	if !ok {
		return nil, errors.New("this kind of store does not support reading files back")
	}
	return s.cfg.Format.ReadBack(folder), nil
}
