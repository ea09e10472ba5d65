package kafka

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// maxMetadata is the default of the brokers' offset.metadata.max.bytes.
	maxMetadata = 4096
	// positionsRetry is the pause after the brokers have refused positions. A try in each batch
	// would fill their logs with denials.
	positionsRetry = time.Minute
)

// partGroup names the group that holds a part of a lane's positions. Parts count from 1.
func partGroup(group string, part int) string { return fmt.Sprintf("%s:positions-%d", group, part) }

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// split cuts a text into parts that fit an offset's metadata. It cuts between characters, because
// the brokers decode each part as UTF-8.
func split(text string) (parts []string) {
	for len(text) > maxMetadata {
		end := maxMetadata
		for end > maxMetadata-utf8.UTFMax && !utf8.RuneStart(text[end]) {
			end--
		}
		parts, text = append(parts, text[:end]), text[end:]
	}
	return append(parts, text)
}

// addMark adds a mark and its positions to the transaction. If the brokers refuse the positions,
// it warns and adds the mark alone. Such a refusal leaves the transaction open.
func (s *Sink) addMark(ctx context.Context, m mark) error {
	m.Parts, m.Digest = 0, ""
	if m.Positions != "" && time.Since(s.positionsRefused) >= positionsRetry {
		err := s.addWithPositions(ctx, m)
		if err == nil && !s.positionsRefused.IsZero() {
			s.env.Logger.Info("resumed storing the sink's positions", "group", s.group())
			s.positionsRefused = time.Time{}
		}
		if !isAny(err, kerr.GroupAuthorizationFailed, kerr.OffsetMetadataTooLarge, kerr.InvalidCommitOffsetSize) {
			return err
		}
		if s.positionsRefused.IsZero() {
			s.env.Logger.Warn("failed to store the sink's positions; delivery continues, but records would be duplicated if the log were lost: "+
				"grant Read on all consumer groups whose names start with this group's name, and keep offset.metadata.max.bytes at 4096 or more",
				"group", s.group(), "reason", err)
		}
		s.positionsRefused = time.Now()
	}
	m.Positions = ""
	return s.producer.addOffset(ctx, s.group(), s.cfg.Topic, m.seq, m.metadata())
}

func (s *Sink) addWithPositions(ctx context.Context, m mark) error {
	if len(m.metadata()) > maxMetadata {
		parts := split(m.Positions)
		for i, part := range parts {
			if err := s.producer.addOffset(ctx, partGroup(s.group(), i+1), s.cfg.Topic, m.seq, part); err != nil {
				return err
			}
		}
		m.Positions, m.Parts, m.Digest = "", len(parts), digest(m.Positions)
	}
	return s.producer.addOffset(ctx, s.group(), s.cfg.Topic, m.seq, m.metadata())
}

// joinParts fills in the positions of a mark that has them in parts. They stay "" if a part is
// missing, hidden from the user, or of another text.
func (c *client) joinParts(ctx context.Context, group, topic string, m *mark, stable bool) error {
	var text strings.Builder
	for i := range m.Parts {
		_, part, err := c.readOffset(ctx, partGroup(group, i+1), topic, stable)
		if isAny(err, kerr.GroupAuthorizationFailed) {
			return nil
		}
		if err != nil || part == "" {
			return err
		}
		text.WriteString(part)
	}
	if digest(text.String()) == m.Digest {
		m.Positions = text.String()
	}
	return nil
}

// recallPositions fills in the positions of the lane's mark, so that the next write keeps them. It
// asks the brokers only for a text that the sink does not have.
func (s *Sink) recallPositions(ctx context.Context, found *mark) error {
	if found.Digest != "" && found.Digest == digest(s.mark.Positions) {
		found.Positions = s.mark.Positions
		return nil
	}
	return s.producer.joinParts(ctx, s.group(), s.cfg.Topic, found, true)
}
