package node

import (
	"context"
	"fmt"
	"io"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
)

// checksumKind is the call that asks for the checksum of a mapping in a node's file. Its body is the
// sink's name.
const checksumKind = "mappingChecksum"

// RepairSink rewinds an SQL sink, deletes the rows that come again, and waits until they are back.
func (ops *operations) RepairSink(ctx context.Context, name string, order api.RewindOrder, progress func(string)) (api.SinkRepaired, error) {
	if err := ops.awaitAble(ctx, (*destinations.Registry).CanRepair); err != nil {
		return api.SinkRepaired{}, err
	}
	return ops.inAllLanes(name).Repair(ctx, repairedSink{ops, name}, order, progress)
}

// repairedSink is the rewind.Cluster of one sink.
type repairedSink struct {
	ops  *operations
	name string
}

// settings returns those that a resume would put in force. After an error they are the present
// ones, or nil if there are none.
func (r repairedSink) settings(ctx context.Context) (*config.Sink, error) {
	s := r.ops.n.currentSetup()
	version := s.versions[r.name]
	if version == nil {
		return nil, fmt.Errorf("sink %q is not configured", r.name)
	}
	inForce := version.remap.Load().settings
	file, err := r.ops.rereadFile(ctx, s)
	if file == nil {
		return inForce, err
	}
	return remapped(inForce, file.Sinks[r.name])
}

func (r repairedSink) local(ctx context.Context) (_ *rewind.Local, err error) {
	s := r.ops.n.currentSetup()
	l := &rewind.Local{Name: r.name, Config: &s.File.Config, Kafka: ports{r.ops.n}.History}
	if l.Settings, l.Rejected = r.settings(ctx); l.Settings == nil {
		return nil, l.Rejected
	}
	for _, local := range r.ops.n.localLanes() {
		lane, _, err := local.opened()
		if err != nil {
			return nil, err
		}
		l.Lanes = append(l.Lanes, lane)
	}
	if l.Built, err = s.destinations.Build(ctx, r.name, l.Settings); err != nil {
		return nil, err
	}
	return l, nil
}

func (r repairedSink) writeChecksum(ctx context.Context, out io.Writer) error {
	settings, err := r.settings(ctx)
	if err == nil {
		_, err = fmt.Fprint(out, destinations.MappingChecksum(settings))
	}
	return err
}

// CheckFiles implements rewind.Cluster.
func (r repairedSink) CheckFiles(ctx context.Context, checksum uint32) error {
	hub := r.ops.n.hub()
	if hub == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout)
	defer cancel()
	for _, p := range hub.Peers() {
		if !p.Reachable {
			continue
		}
		switch theirs, err := hub.Call(ctx, p.Node, checksumKind, []byte(r.name)); {
		case err != nil:
			return fmt.Errorf("%s cannot tell the mapping in its file: %w", p.Node, err)
		case string(theirs) != fmt.Sprint(checksum):
			return fmt.Errorf("%s has another mapping in its file than %s: make the same edit on every node", p.Node, r.ops.n.config.Node.ID)
		}
	}
	return nil
}

// Remap implements rewind.Cluster.
func (r repairedSink) Remap(ctx context.Context) error {
	if err := r.ops.PauseSink(ctx, r.name, true); err != nil {
		return err
	}
	r.ops.rereadEverywhere(ctx, r.name)
	return nil
}

// Resume implements rewind.Cluster.
func (r repairedSink) Resume(ctx context.Context, accepts api.SinkResumption) error {
	_, err := r.ops.ResumeSink(ctx, r.name, accepts)
	return err
}
