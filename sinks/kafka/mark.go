package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/sinks"
)

// markFormat is the version of a mark's metadata.
const markFormat = 1

// mark is the offset of a lane's group. The exported fields are the offset's metadata.
type mark struct {
	// seq is the offset itself: the number of the last batch that the lane has delivered.
	seq uint64

	Format     int    `json:"format"`
	Gateway    string `json:"gateway"`
	LogID      string `json:"logId"`
	Sink       string `json:"sink"`
	Generation uint64 `json:"generation"`
	Term       uint64 `json:"term"`
	// Cursor is a value that the log's cursor has reached.
	Cursor uint64 `json:"cursor"`
	// Positions is the text that belongs to seq. Version 0.3 drops it when it writes the mark.
	Positions string `json:"positions,omitempty"`
	// Parts and Digest are stored in place of a text that does not fit. Further groups hold it.
	Parts  int    `json:"parts,omitempty"`
	Digest string `json:"digest,omitempty"`
}

func (m *mark) metadata() string {
	text, _ := json.Marshal(m) // strings and numbers cannot fail
	return string(text)
}

func (m *mark) owner() sinks.Claim {
	return sinks.Claim{Gateway: m.Gateway, LogID: m.LogID, Sink: m.Sink, Generation: m.Generation}
}

func parseMark(group string, offset int64, metadata string) (*mark, error) {
	m := &mark{seq: uint64(offset)}
	if json.Unmarshal([]byte(metadata), m) != nil || m.Format == 0 {
		return nil, sinks.Permanent(fmt.Errorf("%w: consumer group %q has an offset that was not written by a Forebay sink. "+
			"If a consumer uses that group, set a different group for the sink. If a tool has reset the offset, delete the group and resume the sink",
			sinks.ErrForeign, group))
	}
	if m.Format != markFormat {
		return nil, sinks.Permanent(fmt.Errorf("the offset metadata of consumer group %q has unsupported format %d: use the version of Forebay that wrote it", group, m.Format))
	}
	return m, nil
}

// readMark returns a group's mark, or nil if it has none. A stable read waits for a transaction
// that holds a mark. Any other read may miss the last commit.
func (c *client) readMark(ctx context.Context, group, topic string, stable bool) (*mark, error) {
	offset, metadata, err := c.readOffset(ctx, group, topic, stable)
	if err != nil || offset < 0 {
		return nil, err
	}
	return parseMark(group, offset, metadata)
}

// readOffset returns a group's offset with its metadata. The offset is negative if there is none.
func (c *client) readOffset(ctx context.Context, group, topic string, stable bool) (int64, string, error) {
	var found kmsg.OffsetFetchResponseTopicPartition
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group, req.RequireStable = group, stable
		req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		found.Offset = -1
		err = kerr.ErrorForCode(resp.ErrorCode)
		if err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			found = resp.Topics[0].Partitions[0]
			err = kerr.ErrorForCode(found.ErrorCode)
		}
		if errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnknownTopicOrPartition) {
			found.Offset, err = -1, nil
		}
		return err
	})
	if err != nil {
		return 0, "", fmt.Errorf("reading the offset of group %q: %w", group, err)
	}
	if found.Metadata == nil {
		return found.Offset, "", nil
	}
	return found.Offset, *found.Metadata, nil
}

// readOwnMark reads the lane's mark. It refuses one of another owner or of a higher term.
func (s *Sink) readOwnMark(ctx context.Context, stable bool) (*mark, error) {
	found, err := s.producer.readMark(ctx, s.group(), s.cfg.Topic, stable)
	if found == nil {
		return nil, err
	}
	if err := s.checkOwner(found); err != nil {
		return nil, err
	}
	if found.Term > s.id.Term {
		return nil, sinks.Permanent(&sinks.FencedError{Held: found.Term, Term: s.id.Term})
	}
	return found, nil
}

func (s *Sink) checkOwner(found *mark) error {
	is := found.owner()
	if s.id.Was != "" && is.Sink == s.id.Was {
		is.Sink = s.id.Sink
	}
	of := is.Differs(sinks.Claim{Gateway: s.id.Gateway, LogID: s.id.LogID, Sink: s.id.Sink}, "")
	if of == "" {
		return nil
	}
	return sinks.Permanent(fmt.Errorf("%w: consumer group %q is owned by %s. To write to the same topic alongside that owner, set a different group for this sink",
		sinks.ErrForeign, s.cfg.groupPrefix(), of))
}

// checkAgainstLog refuses a mark that is ahead of the log, or behind it. After a rewind, a mark
// may be ahead of the cursor.
func (s *Sink) checkAgainstLog(found *mark) error {
	advice := sinks.Elsewhere("topic, or with another group")
	if err := s.id.CheckHeld(found.seq, advice); err != nil {
		return err
	}
	if err := s.id.CheckNext(found.Cursor, advice); err != nil && !s.id.Forget {
		return err
	}
	return s.id.CheckHas(found.seq + 1)
}

// checkUnmarked decides whether a lane without a mark may write its first mark.
func (s *Sink) checkUnmarked(ctx context.Context) error {
	id := &s.id
	if id.Claimed && !id.Accepted {
		return sinks.Reopen(fmt.Errorf("%w: consumer group %q has no committed offset, although the sink has delivered batches before. "+
			"Either the topic or the group was deleted, the brokers belong to a different cluster, "+
			"or the sink was stopped for longer than offsets.retention.minutes. The sink is not writing anything. "+
			"Run `%s` to continue with batch %v", sinks.ErrAbsent, s.group(), id.AcceptCommand(), record.ShortBatch(id.Next)))
	}
	if err := id.CheckHas(0); err != nil || id.Lane == 0 {
		return err
	}
	// Check the owner of lane 0, which every gateway has. Otherwise a second gateway with more
	// lanes could claim the groups of its extra lanes.
	first, err := s.producer.readMark(ctx, s.cfg.groupOf(0), s.cfg.Topic, false)
	if first == nil {
		return err
	}
	return s.checkOwner(first)
}

// Claim returns the owner of lane 0, with the highest generation of all lanes.
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	c, err := s.newClient()
	if err != nil {
		return sinks.Claim{}, err
	}
	defer c.Close()
	var claim sinks.Claim
	for lane := uint32(0); ; lane++ {
		found, err := s.probeLane(ctx, c, lane)
		switch {
		case err != nil:
			return sinks.Claim{}, err
		case found == nil:
			return claim, nil
		case lane == 0:
			claim = found.owner()
		}
		claim.Generation = max(claim.Generation, found.Generation)
	}
}
