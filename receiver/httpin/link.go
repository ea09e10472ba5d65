package httpin

import (
	"bufio"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"forebay/internal/base/retry"
)

// LinkKind names the tunnel between two nodes.
const LinkKind = "posts"

const (
	// dialTimeout bounds the opening of a link, together with Router.ExtraElectionTime.
	dialTimeout = 3 * time.Second
	// deposedPoll is how often a post that waits for another node checks who leads.
	deposedPoll = 250 * time.Millisecond
	// postOverhead estimates the memory of a post beyond its records, such as its goroutine.
	postOverhead = 8 << 10
)

// link is one stream to another node. The router makes a new one when it has ended.
type link struct {
	node string
	// frames has no buffer. So a post that was not taken from it has not left this node. A frame
	// is a copy outside the memory budget, so it is built only when the link can write it.
	frames chan func() []byte
	ended  chan struct{}

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan Answer
}

// linkTo returns the link to a node. It may still be connecting.
func (r *Router) linkTo(node string) *link {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.links[node]; l != nil {
		return l
	}
	l := &link{node: node, frames: make(chan func() []byte), ended: make(chan struct{}), waiting: map[uint64]chan Answer{}}
	if r.lifetime.Err() != nil {
		close(l.ended)
		return l
	}
	r.links[node] = l
	r.readers.Go(func() {
		dialing, cancel := context.WithTimeout(r.lifetime, dialTimeout+r.ExtraElectionTime)
		conn, err := r.cluster.Dial(dialing, node)
		cancel()
		if err == nil {
			l.run(r.lifetime, conn)
		}
		close(l.ended)
		_ = retry.Sleep(r.lifetime, leaderPoll) // so that a dead node is not dialled for each post
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.links, node)
	})
	return l
}

// run writes posts and reads answers until the stream fails or ctx ends.
func (l *link) run(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	var both sync.WaitGroup
	both.Go(func() {
		defer cancel()
		for {
			select {
			case frame := <-l.frames:
				_ = conn.SetWriteDeadline(time.Now().Add(AnswerTimeout))
				if _, err := conn.Write(frame()); err != nil {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	})
	both.Go(func() {
		defer cancel()
		for in := bufio.NewReader(conn); ; {
			id, a, err := readAnswer(in)
			if err != nil {
				return
			}
			if answer := l.forget(id); answer != nil {
				answer <- a
			}
		}
	})
	<-ctx.Done()
	_ = conn.Close()
	both.Wait()
}

// forget removes a waiting post and returns its channel. It returns nil if the post no longer
// waits.
func (l *link) forget(id uint64) chan Answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	answer := l.waiting[id]
	delete(l.waiting, id)
	return answer
}

// send passes a post to the node and waits for its answer. It gives up when deposed says so.
func (l *link) send(ctx context.Context, lane uint32, p *Post, deposed func() bool) Answer {
	answer := make(chan Answer, 1)
	l.mu.Lock()
	l.lastID++
	id := l.lastID
	l.waiting[id] = answer
	l.mu.Unlock()
	defer l.forget(id)
	deadline, _ := ctx.Deadline()
	frames := l.frames
	frame := func() []byte { return postFrame(request{id: id, lane: lane, timeout: time.Until(deadline), post: p}) }
	poll := time.NewTicker(deposedPoll)
	defer poll.Stop()
	for outcome := NoLeader; ; {
		select {
		case frames <- frame:
			frames, outcome = nil, Unknown
			continue
		case a := <-answer:
			return a
		case <-poll.C:
			if !deposed() {
				continue
			}
		case <-l.ended:
		case <-ctx.Done():
		}
		select {
		case a := <-answer:
			return a
		default:
			return failure(outcome, 0, "node %s, the last known leader of lane %d, did not respond", l.node, lane)
		}
	}
}

// Serve takes the posts of another node from a stream, until the stream or ctx ends. The caller
// closes the stream.
func (r *Router) Serve(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	var posts sync.WaitGroup
	defer posts.Wait()
	defer cancel()
	var writing sync.Mutex
	for in := bufio.NewReader(conn); ; {
		q, weight, err := r.receive(ctx, conn, in)
		if err != nil {
			return
		}
		posts.Go(func() {
			defer r.incoming.Release(weight)
			frame := answerFrame(q.id, r.submit(ctx, q))
			writing.Lock()
			defer writing.Unlock()
			_ = conn.SetWriteDeadline(time.Now().Add(AnswerTimeout))
			if _, err := conn.Write(frame); err != nil {
				_ = conn.Close() // half a frame may have left
			}
		})
	}
}

// receive reads one post. It first takes weight bytes of the budget, which the caller releases.
func (r *Router) receive(ctx context.Context, conn net.Conn, in *bufio.Reader) (q request, weight int64, err error) {
	h, err := readHead(in, maxPostFrame)
	if err != nil {
		return q, 0, err
	}
	// Each record may have a key beside its value.
	weight = min(int64(h.length)+2*sliceBytes*int64(h.records)+postOverhead, r.budget)
	if err := r.incoming.Acquire(ctx, weight); err != nil {
		return q, 0, err
	}
	// A node that hangs in the middle of a frame must not keep its share of the budget.
	_ = conn.SetReadDeadline(time.Now().Add(AnswerTimeout))
	q, err = readPost(in, h)
	if err = errors.Join(err, conn.SetReadDeadline(time.Time{})); err != nil {
		r.incoming.Release(weight)
	}
	return q, weight, err
}

// submit stores a post of another node. It never passes the post on.
func (r *Router) submit(ctx context.Context, q request) Answer {
	local, _ := r.cluster.Leader(q.lane)
	if local == nil {
		return noLeader(q.lane)
	}
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	return local.Submit(ctx, q.post)
}
