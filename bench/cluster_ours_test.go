package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/peer"
	forebay "forebay/wal"
)

// ours is a cluster of three nodes. Its lanes are built as in gateway/internal/node, but without
// receivers and sinks.
type ours struct {
	t     *testing.T
	size  int
	hubs  []*peer.Hub
	terms []*replicate.Term
	next  []int64    // offsets, by lane
	ready [][][]byte // sealed blocks, by lane
	ends  []func()   // by lane and node; each may be called twice
	lanes []*replicate.Lane
	dir   string
	nodes []peer.Identity
}

// blockTopic is the topic of all blocks.
const blockTopic = "t"

func newOurs(t *testing.T, lanes, size int) *ours {
	t.Helper()
	o := &ours{t: t, size: size, next: make([]int64, lanes), ready: make([][][]byte, lanes)}
	o.dir = t.TempDir()
	voters := make([]peer.Identity, 3)
	o.nodes = voters
	for i := range voters {
		voters[i] = peer.Identity{Node: fmt.Sprintf("n%d", i+1), Incarnation: [16]byte{byte(i + 1)}}
		o.hubs = append(o.hubs, openHub(t, voters[i], uint32(lanes)))
	}
	for _, a := range o.hubs {
		for _, b := range o.hubs {
			a.SetPeer(b.ID().Node, b.Addr().String())
		}
	}
	led := make(chan *replicate.Term, lanes)
	for lane := range lanes {
		for i, v := range voters {
			o.open(o.place(v, lane), uint32(lane), uint32(lanes), i, false, led)
		}
		o.terms = append(o.terms, <-led)
		if err := o.terms[lane].SetBases(t.Context(),
			[]record.Base{{Topic: blockTopic, TopicID: record.TopicID{1}}}); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func (o *ours) place(node peer.Identity, lane int) string {
	return filepath.Join(o.dir, node.Node, fmt.Sprint(lane))
}

func openHub(t *testing.T, id peer.Identity, lanes uint32) *peer.Hub {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h, err := peer.Open(peer.Config{
		ID: id, Gateway: "bench", Lanes: lanes, Listener: l,
		Describe: func() peer.Description { return peer.Description{} },
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// open opens one replica. If it leads, its term is sent on led.
func (o *ours) open(dir string, lane, lanes uint32, node int, join bool, led chan<- *replicate.Term) {
	o.t.Helper()
	if err := os.MkdirAll(dir, 0o750); err != nil {
		o.t.Fatal(err)
	}
	log := openLog(o.t, forebay.Config{Dir: dir})
	l, err := replicate.Open(replicate.Config{
		NodeID: o.nodes[node].Node, Incarnation: o.nodes[node].Incarnation, Gateway: "bench", Lane: lane,
		Lanes: lanes, Dir: dir, Store: log, Voters: o.nodes, Join: join,
		// So that a busy machine does not look like a dead leader.
		Retention: time.Hour, Logger: slog.New(slog.DiscardHandler), ElectionTimeout: 2 * time.Second,
		Connect: func(e peer.Elects) (raft.Transport, error) { return o.hubs[node].Transport(lane, e) },
		Lost:    func(err error) { o.t.Error(err) },
	})
	if err != nil {
		o.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err := l.Lead(ctx, func(ctx context.Context, t *replicate.Term) { led <- t; <-ctx.Done() })
		if !errors.Is(err, context.Canceled) {
			o.t.Error(err)
		}
	}()
	o.lanes = append(o.lanes, l)
	o.ends = append(o.ends, sync.OnceFunc(func() {
		cancel()
		<-ended
		if err := errors.Join(l.Close(context.Background()), log.Close()); err != nil {
			o.t.Error(err)
		}
	}))
}

// prepare seals consecutive blocks of about size bytes.
func (o *ours) prepare(count int) {
	sealer, value := record.NewSealer(record.None), noise(1<<10)
	perBlock := int64(o.size/(len(value)+8)) - 1
	var run record.Buffer
	for lane := range o.ready {
		for range count {
			run.Reset(blockTopic, record.TopicID{1}, 0, o.next[lane])
			for range perBlock {
				if err := run.Append(&record.Record{Offset: o.next[lane], Value: value}); err != nil {
					o.t.Fatal(err)
				}
				o.next[lane]++
			}
			o.ready[lane] = append(o.ready[lane], sealer.Seal([]*record.Buffer{&run}, nil))
		}
	}
}

func (o *ours) propose(lane int, done func(error)) error {
	block := o.ready[lane][0]
	o.ready[lane] = o.ready[lane][1:]
	return o.terms[lane].Append(o.t.Context(), block, done)
}

func (o *ours) close() {
	for _, end := range o.ends {
		end()
	}
	for _, h := range o.hubs {
		if err := h.Close(); err != nil {
			o.t.Error(err)
		}
	}
	os.RemoveAll(o.dir)
}
