package continuous

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"log/slog"
	"strconv"
	"time"

	"forebay/replicate/state"
)

// Log has the administrative values of lane 0.
type Log interface {
	Value(key string) (string, bool)
	// Set returns when the change is durable. "" removes a key.
	Set(ctx context.Context, key, value string) error
}

const (
	// format is the version of a stored group.
	format = 1
	// groups is the number of values among which the sinks are divided. A lane has room for only 1,024
	// values, so the sinks cannot have one each.
	groups = 8
	// saveTimeout bounds the time for which a slow log can delay the schedule.
	saveTimeout = 5 * time.Second
)

// group is one stored value. Each sink is in exactly one, so a crash between two writes tears nothing.
type group struct {
	Format int                  `json:"format"`
	Sinks  map[string]*progress `json:"sinks"`
}

func groupOf(sink string) int { return int(crc32.ChecksumIEEE([]byte(sink)) % groups) }

func keyOf(group int) string { return "audit/" + strconv.Itoa(group) }

// store reads and writes the progress of all sinks.
type store struct {
	log    Log
	logger *slog.Logger
	// unknown marks the groups in a format that this version must leave alone.
	unknown [groups]bool
	// written has each group as it was last stored, without the times that pass by themselves.
	written [groups]string
	// isFailing is true after a failed write, which is logged only once.
	isFailing bool
}

func newStore(log Log, logger *slog.Logger) *store { return &store{log: log, logger: logger} }

func (s *store) load() map[string]*progress {
	all := map[string]*progress{}
	for n := range groups {
		text, found := s.log.Value(keyOf(n))
		if !found {
			continue
		}
		var g group
		if err := json.Unmarshal([]byte(text), &g); err != nil || g.Format != format {
			s.unknown[n] = true
			s.logger.Warn("the continuous audit cannot read a part of its stored progress, which a newer version may have written; "+
				"it starts again for those sinks, and does not store their progress", "key", keyOf(n), "format", g.Format)
			continue
		}
		for name, p := range g.Sinks {
			all[name] = p
		}
		s.written[n] = substanceOf(g.Sinks)
	}
	return all
}

// save writes the groups that have changed. After a failure, the next call tries again.
func (s *store) save(ctx context.Context, all map[string]*progress) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	var grouped [groups]map[string]*progress
	for name, p := range all {
		n := groupOf(name)
		if grouped[n] == nil {
			grouped[n] = map[string]*progress{}
		}
		grouped[n][name] = p
	}
	var failed error
	for n, sinks := range grouped {
		substance := substanceOf(sinks)
		if s.unknown[n] || substance == s.written[n] {
			continue
		}
		text, err := encode(sinks)
		if err == nil {
			err = s.log.Set(ctx, keyOf(n), text)
		}
		if err != nil {
			failed = err
			continue
		}
		s.written[n] = substance
	}
	if failed != nil && !s.isFailing && ctx.Err() == nil {
		s.logger.Warn("failed to store the progress of the continuous audit; it will be retried", "error", failed)
	}
	s.isFailing = failed != nil
}

// substanceOf leaves out how far the time is verified, so that an idle gateway appends nothing.
func substanceOf(sinks map[string]*progress) string {
	return marshal(sinks, func(p *progress) {
		if !p.VerifiedTo.IsZero() {
			p.VerifiedTo = time.Unix(1, 0)
		}
	})
}

// encode drops the details of findings and failures if the group would otherwise be too large. The
// next checks restore them.
func encode(sinks map[string]*progress) (string, error) {
	text := marshal(sinks, func(*progress) {})
	if len(text) > state.MaxValue {
		text = marshal(sinks, dropDetails)
	}
	if len(text) > state.MaxValue {
		return "", fmt.Errorf("the progress of %d sinks takes %d bytes, which is more than the log can store in one value", len(sinks), len(text))
	}
	return text, nil
}

func dropDetails(p *progress) {
	p.Coverage.Except, p.DoubtColumns = nil, nil
	if p.Failure != nil {
		p.Failure = &failure{Reason: "the last check has failed", Since: p.Failure.Since, Lasting: p.Failure.Lasting}
	}
	if f := p.Finding; f != nil {
		p.Finding = &finding{FoundAt: f.FoundAt, Expired: f.Expired}
		for _, d := range f.Differences {
			p.Finding.Differences = append(p.Finding.Differences, difference{Kind: d.Kind, Count: d.Count, More: true})
		}
	}
}

// marshal encodes edited copies. A group without sinks is "".
func marshal(sinks map[string]*progress, edit func(*progress)) string {
	if len(sinks) == 0 {
		return ""
	}
	g := group{Format: format, Sinks: map[string]*progress{}}
	for name, p := range sinks {
		g.Sinks[name] = new(*p)
		edit(g.Sinks[name])
	}
	text, _ := json.Marshal(g) // all types can be encoded
	return string(text)
}
