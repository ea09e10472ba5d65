package file

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks"
)

// lockPause is the interval between two attempts to acquire a lane's lock. The lock is held for
// only one rename, so it is contended only while a deposed leader publishes its last file.
const lockPause = 5 * time.Millisecond

// openLane opens the lane's lock file and fences lower terms.
func (s *Sink) openLane(ctx context.Context) error {
	if err := s.openLockFile(ctx); err != nil {
		return err
	}
	if s.dir.nested { // the sync for the cursor may not cover this folder
		if err := s.dir.sync(ctx, s.dir.ownDir()); err != nil {
			return err
		}
	}
	return s.fence(ctx)
}

func (s *Sink) openLockFile(ctx context.Context) error {
	path := s.dir.path(fmt.Sprint(lanePrefix, s.id.Lane))
	var lane laneFile
	err := s.dir.stubborn.Do(ctx, func() (err error) {
		lane, err = s.dir.fs.OpenLane(path)
		return err
	})
	if err == nil {
		s.lane = lane
	}
	return err
}

// locked runs op under the lane's lock. The kernel releases the lock when its process ends.
func (s *Sink) locked(ctx context.Context, op func() error) error {
	for {
		var acquired bool
		lane := s.lane
		err := s.dir.stubborn.Do(ctx, func() (err error) {
			if acquired, err = lane.TryLock(); err != nil || !acquired {
				return err
			}
			err = op()
			unlockErr := lane.Unlock()
			if err == nil {
				err = unlockErr
			}
			return err
		})
		if err != nil {
			return err // acquired must not be read, because an abandoned call may still write it
		}
		if acquired {
			return nil
		}
		if retry.Sleep(ctx, lockPause) != nil {
			return fmt.Errorf("waiting for another process to release the lock of lane %d: %w", s.id.Lane, context.Cause(ctx))
		}
	}
}

// fence raises the lane's term to ours. Afterwards no lower term can publish.
func (s *Sink) fence(ctx context.Context) error {
	lane, term := s.lane, s.id.Term
	return s.locked(ctx, func() error {
		held, err := heldTerm(lane)
		if err != nil {
			return err
		}
		if held > term {
			return fenced(held, term)
		}
		if held == term {
			return nil
		}
		return lane.Write(termText(term))
	})
}

// termText pads the term with line breaks up to the mark, so that the file stays text.
func termText(term uint64) []byte {
	text := fmt.Appendf(nil, "%020d", term)
	return append(text, bytes.Repeat([]byte("\n"), termBytes-len(text))...)
}

// checkTerm fails unless term holds the lane. Each publication calls it under the lane's lock.
func checkTerm(lane laneState, term uint64) error {
	held, err := heldTerm(lane)
	if err != nil {
		return err
	}
	switch {
	case held > term:
		return fenced(held, term)
	case held < term:
		return sinks.Permanent(fmt.Errorf("the lane's lock file was modified outside the sink: it contains term %d, but this leader is at term %d", held, term))
	}
	return nil
}

func fenced(held, term uint64) error {
	return sinks.Permanent(&sinks.FencedError{Held: held, Term: term})
}

// heldTerm reads the term that holds the lane. A power failure can leave the file empty or full of
// zeros, and both are read as no term. That is safe, because no earlier leader survives a power
// failure.
func heldTerm(lane laneState) (uint64, error) {
	content, err := lane.Read()
	if err != nil {
		return 0, fmt.Errorf("reading the term from the lane's lock file: %w", err)
	}
	text := strings.TrimRight(strings.TrimRight(string(content), "\x00"), "\n")
	if text == "" {
		return 0, nil
	}
	term, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, sinks.Permanent(fmt.Errorf("the lane's lock file contains %q, which is not a valid term: stop all nodes and remove the lock file", text))
	}
	return term, nil
}
