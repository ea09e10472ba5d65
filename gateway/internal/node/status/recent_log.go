package status

import (
	"log/slog"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/support"
	"forebay/gateway/internal/node/inforce"
)

// RecentLog keeps the newest lines of the node's log for a support report, and knows which secrets
// must be removed from them. The zero value is ready.
type RecentLog struct {
	recent support.Recent

	mu sync.Mutex
	// files holds the configurations of the last reloads, oldest first. It includes the refused
	// ones, because their secrets may have reached the log too.
	files []*config.File
}

// Handler returns the handler that collects the lines.
func (s *RecentLog) Handler() slog.Handler { return s.recent.Handler() }

// maxStagedFiles bounds the configurations that a node keeps for their secrets.
const maxStagedFiles = 16

// RememberSecrets keeps a configuration for scrubber. Before it forgets the oldest one, it takes
// that one's secrets out of the kept lines of the log.
func (s *RecentLog) RememberSecrets(file *config.File) {
	s.mu.Lock()
	s.files = append(s.files, file)
	oldest, full := s.files[0], len(s.files) > maxStagedFiles
	s.mu.Unlock()
	if !full {
		return
	}
	s.recent.Scrub(config.Scrubber(oldest)) // it reads files, so the lock is not held
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = slices.DeleteFunc(s.files, func(f *config.File) bool { return f == oldest })
}

// scrubber returns a function that takes the secrets of all known configurations out of a text.
func (s *RecentLog) scrubber(inForce *inforce.Config) func(string) string {
	s.mu.Lock()
	files := append(slices.Clone(s.files), inForce.First, inForce.File())
	s.mu.Unlock()
	return config.Scrubber(files...)
}
