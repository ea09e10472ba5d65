package mend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"golang.org/x/time/rate"

	"forebay/internal/storage/repair"
	"forebay/replicate/peer"
)

// Hub is the part of [peer.Hub] that this package uses, with the same contracts.
type Hub interface {
	Handle(kind string, fn peer.Handler)
	Call(ctx context.Context, node, kind string, body []byte) ([]byte, error)
	Stream(ctx context.Context, node, kind string, body []byte) (io.ReadCloser, error)
}

// Copy is this node's copy of a lane.
type Copy struct {
	// Dir is the directory of the log.
	Dir string
	// Open says that the log is in use. A log that is closed for damage is still served, because
	// it may have entries that another node lacks.
	Open bool
	// Committed is the last entry that is known to be committed. It is the last applied entry, or
	// the newest snapshot's while the log is closed.
	Committed uint64
	// Last is the last entry of the log.
	Last uint64
	// Leads asks a majority whether this node still leads the lane. It returns soon after ctx
	// ends.
	Leads func(ctx context.Context) bool
}

// Copies returns a lane's copy, or false if there is none. It is called concurrently, and must not
// block.
type Copies func(lane uint32) (Copy, bool)

// The kinds of calls.
const (
	entriesKind = "log.entries"
	chainsKind  = "log.chains"
	endKind     = "log.end"
)

const (
	// maxRuns bounds how many runs a request names.
	maxRuns = 4096
	// burst is how many bytes are read or sent at once under a rate limit.
	burst = 256 << 10
)

// wireRange is a range of entries on the wire. The other fields are for entriesKind: see repair.Lost.
type wireRange struct {
	First    uint64 `json:"first"`
	Last     uint64 `json:"last"`
	Known    uint64 `json:"known,omitempty"`
	CRC      uint32 `json:"crc,omitempty"`
	Bytes    int64  `json:"bytes,omitempty"`
	Required uint64 `json:"sure,omitempty"`
}

// request is the body of every kind of call.
type request struct {
	Lane uint32      `json:"lane"`
	Runs []wireRange `json:"runs,omitempty"`
}

// chain answers for one run: the running CRC over the checksums of Entries entries. It is void if
// the run has more entries than that.
type chain struct {
	Entries uint64 `json:"entries"`
	Chain   uint32 `json:"chain"`
}

// end answers endKind: the extent of a copy, and whether the node leads the lane.
type end struct {
	Leads     bool   `json:"leads"`
	First     uint64 `json:"first"`
	Committed uint64 `json:"committed"`
	Last      uint64 `json:"last"`
}

// Serve lets other nodes read this node's copies, to mend their own and to compare. It serves
// until the hub is closed. bytesPerSecond limits all entries that it sends; 0 is no limit.
func Serve(hub Hub, copies Copies, bytesPerSecond int64) {
	s := &server{copies: copies, limit: newLimit(bytesPerSecond)}
	hub.Handle(entriesKind, s.handler(s.entries))
	hub.Handle(chainsKind, s.handler(s.chains))
	hub.Handle(endKind, s.handler(s.end))
}

func newLimit(bytesPerSecond int64) *rate.Limiter {
	if bytesPerSecond <= 0 {
		return rate.NewLimiter(rate.Inf, burst)
	}
	return rate.NewLimiter(rate.Limit(bytesPerSecond), burst)
}

type server struct {
	copies Copies
	limit  *rate.Limiter
}

// handler decodes a request, and finds the copy that it is about.
func (s *server) handler(answer func(context.Context, *request, Copy, io.Writer) error) peer.Handler {
	return func(ctx context.Context, call peer.Call, out io.Writer) error {
		var q request
		if err := json.Unmarshal(call.Request, &q); err != nil {
			return fmt.Errorf("invalid request: %w", err)
		}
		if len(q.Runs) > maxRuns {
			return fmt.Errorf("the request has %d entry ranges, but the limit is %d", len(q.Runs), maxRuns)
		}
		c, ok := s.copies(q.Lane)
		if !ok {
			return fmt.Errorf("lane %d is not available on this node", q.Lane)
		}
		return answer(ctx, &q, c, out)
	}
}

// entries writes an export of the requested entries that are whole here and allowed.
func (s *server) entries(ctx context.Context, q *request, c Copy, out io.Writer) error {
	r, err := repair.Inspect(c.Dir)
	if err != nil {
		return err
	}
	x, err := repair.NewExport(&limited{ctx: ctx, out: out, limit: s.limit}, [16]byte{})
	if err != nil {
		return err
	}
	for _, want := range q.Runs {
		most, err := allowed(r, c, want)
		if err != nil {
			return err
		}
		if want.First > most {
			continue
		}
		lost := repair.Lost{Run: repair.Run{First: want.First, Last: most}, Bytes: want.Bytes, Sure: want.Required}
		if err := r.VisitLost(lost, func(e *repair.Entry) error {
			return errors.Join(ctx.Err(), x.Add(e))
		}); err != nil {
			return err
		}
	}
	// The log may have been cut meanwhile. The export then gets no trailer, which makes it void.
	if err := r.Unchanged(); err != nil {
		return err
	}
	return x.Close()
}

// allowed returns the last entry of a run that may be sent. An entry may be sent if it is
// committed, or if the asker has the same later entry as this log.
func allowed(r *repair.Reader, c Copy, want wireRange) (uint64, error) {
	if want.Last <= c.Committed || want.Known < want.Last {
		return min(want.Last, c.Committed), nil
	}
	same := false
	err := r.Visit(repair.Run{First: want.Known, Last: want.Known}, func(e *repair.Entry) error {
		same = e.CRC == want.CRC
		return nil
	})
	if same {
		return want.Last, err
	}
	return min(want.Last, c.Committed), err
}

// chains answers for each run that is committed here.
func (s *server) chains(ctx context.Context, q *request, c Copy, out io.Writer) error {
	r, err := repair.Inspect(c.Dir)
	if err != nil {
		return err
	}
	answers := make([]chain, len(q.Runs))
	for i, want := range q.Runs {
		if err := ctx.Err(); err != nil {
			return err
		}
		if want.Last > c.Committed || want.First < r.First() {
			continue
		}
		if answers[i].Chain, answers[i].Entries, err = r.Chain(repair.Run{First: want.First, Last: want.Last}); err != nil {
			return err
		}
	}
	if err := r.Unchanged(); err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(answers)
}

// end answers with the extent of the copy, and whether this node leads.
func (s *server) end(ctx context.Context, q *request, c Copy, out io.Writer) error {
	leads := c.Leads != nil && c.Leads(ctx)
	// Look at the copy again, after the majority has answered. The leader's log then has
	// everything that was committed before the call.
	c, ok := s.copies(q.Lane)
	if !ok {
		return fmt.Errorf("lane %d is no longer available on this node", q.Lane)
	}
	r, err := repair.Inspect(c.Dir)
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(end{Leads: leads, First: r.First(), Committed: c.Committed, Last: c.Last})
}

// limited is a writer with a rate limit.
type limited struct {
	ctx   context.Context
	out   io.Writer
	limit *rate.Limiter
}

// Write implements io.Writer.
func (l *limited) Write(b []byte) (int, error) {
	n := 0
	for n < len(b) {
		part := b[n:min(n+burst, len(b))]
		if err := l.limit.WaitN(l.ctx, len(part)); err != nil {
			return n, err
		}
		sent, err := l.out.Write(part)
		n += sent
		if err != nil {
			return n, err
		}
	}
	return n, nil
}
