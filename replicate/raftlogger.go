package replicate

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// newRaftLogger returns a logger for Raft that writes to ours. Raft's info lines become debug
// lines, and its warnings become info lines. On a standalone node the warnings are debug lines
// too, because its elections are routine.
func newRaftLogger(to *slog.Logger, single bool) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Debug, Output: io.Discard})
	logger.RegisterSink(&raftSink{to: to.With("component", "raft"), single: single})
	return logger
}

// raftSink implements hclog.SinkAdapter.
type raftSink struct {
	to     *slog.Logger
	single bool
}

// Accept implements hclog.SinkAdapter.
func (s *raftSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	ctx := context.Background()
	l := s.level(level)
	needsSnapshot := msg == "failed to get log" && slices.Contains(args, any(raft.ErrLogNotFound))
	if peerMessages[msg] || needsSnapshot {
		l = slog.LevelDebug
	}
	if !s.to.Enabled(ctx, l) {
		return
	}
	rec := slog.NewRecord(time.Now(), l, msg, 0)
	for i := 0; i+1 < len(args); i += 2 {
		rec.Add(slog.Any(fmt.Sprint(args[i]), printable(args[i+1])))
	}
	// There is nowhere to report a failure to log.
	_ = s.to.Handler().Handle(ctx, rec)
}

// peerMessages are logged at debug level. Raft repeats them at every attempt while another node is
// away or an election runs. Package peer reports those events once.
var peerMessages = map[string]bool{
	"failed to appendEntries to": true, "failed to heartbeat to": true, "failed to make requestVote RPC": true,
	"failed to send snapshot to": true, "peer has newer term, stopping replication": true, "failed to contact": true,
	"failed to contact quorum of nodes, stepping down": true, "heartbeat timeout reached, starting election": true,
	"Election timeout reached, restarting election": true, "rejecting vote request since we have a leader": true,
	"rejecting pre-vote request since we have a leader": true, "appendEntries rejected, sending older logs": true,
	"failed to install snapshot": true,
}

func (s *raftSink) level(l hclog.Level) slog.Level {
	switch {
	case l >= hclog.Error:
		return slog.LevelError
	case l == hclog.Warn && !s.single:
		return slog.LevelInfo
	default:
		return slog.LevelDebug
	}
}

// printable resolves hclog's lazy formats.
func printable(v any) any {
	if f, ok := v.(hclog.Format); ok && len(f) > 0 {
		return fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
	}
	return v
}
