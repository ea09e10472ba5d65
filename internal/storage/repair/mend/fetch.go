package mend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"forebay/internal/storage/repair"
	"forebay/replicate/peer"
)

// fetcher asks the peers for entries, and remembers why each one failed.
type fetcher struct {
	cfg    Config
	failed map[string]PeerError
}

func (f *fetcher) failures() []PeerError {
	var list []PeerError
	for _, node := range f.cfg.Peers {
		if p, ok := f.failed[node]; ok {
			list = append(list, p)
		}
	}
	return list
}

// fetch implements repair.Mending.Fetch.
func (f *fetcher) fetch(ctx context.Context, n int, lost []repair.Lost, to io.Writer) error {
	node := f.cfg.Peers[n]
	q := request{Lane: f.cfg.Lane}
	for _, l := range lost {
		q.Runs = append(q.Runs, wireRange{First: l.First, Last: l.Last, Known: l.Known, CRC: l.KnownCRC, Bytes: l.Bytes, Required: l.Sure})
	}
	if most := maxRuns; len(q.Runs) > most { // merge the excess into the last run
		q.Runs[most-1].Last, q.Runs[most-1].Known = lost[len(lost)-1].Last, 0
		q.Runs = q.Runs[:most]
	}
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	answer, err := f.cfg.Hub.Stream(ctx, node, entriesKind, body)
	if err == nil {
		_, err = io.Copy(to, answer)
		err = errors.Join(err, answer.Close())
	}
	if err != nil {
		f.failed[node] = failure(node, err)
		return err
	}
	return nil
}

// leader implements repair.Mending.Leader.
func (f *fetcher) leader(ctx context.Context) (repair.Extent, bool) {
	return leader(ctx, f.cfg.Hub, f.cfg.Lane, f.cfg.Peers)
}

// leader finds the node that leads a lane, and returns the extent of its log.
func leader(ctx context.Context, hub Hub, lane uint32, peers []string) (repair.Extent, bool) {
	for _, node := range peers {
		var e end
		if err := ask(ctx, hub, node, endKind, request{Lane: lane}, &e); err == nil && e.Leads {
			return repair.Extent{First: e.First, Committed: e.Committed, Last: e.Last}, true
		}
	}
	return repair.Extent{}, false
}

// ask makes a call whose answer is small.
func ask(ctx context.Context, hub Hub, node, kind string, q request, answer any) error {
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	text, err := hub.Call(ctx, node, kind, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("invalid response from %s: %w", node, err)
	}
	return nil
}

// explain asks the nodes that answered why they did not send the lacking entries.
func (f *fetcher) explain(ctx context.Context, lacking []repair.Run) {
	first, last := lacking[0].First, lacking[len(lacking)-1].Last
	for _, node := range f.cfg.Peers {
		if _, known := f.failed[node]; known {
			continue
		}
		var e end
		err := ask(ctx, f.cfg.Hub, node, endKind, request{Lane: f.cfg.Lane}, &e)
		p := PeerError{Node: node, Err: errors.New("its copy of the entries is not intact either")}
		switch {
		case err != nil:
			p = failure(node, err)
		case e.Committed < last:
			p.Away, p.Err = true, fmt.Errorf("has not seen any commit after entry %d yet", e.Committed)
		case e.First > first:
			p.Err = fmt.Errorf("its log starts at entry %d", e.First)
		}
		f.failed[node] = p
	}
}

// failure describes a failed call.
func failure(node string, err error) PeerError {
	return PeerError{Node: node, Away: !errors.Is(err, peer.ErrUnknownKind), Err: err}
}
