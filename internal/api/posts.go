package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
)

// RefusedPosts describes a series of HTTP requests that one receiver on one node rejected with the
// same status code.
type RefusedPosts struct {
	Node     string `json:"node"`
	Receiver string `json:"receiver"`
	Code     int    `json:"code"`
	// Posts is the number of requests that were rejected between First and Last.
	Posts int64     `json:"posts"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Client is the IP address that sent the most recent request, and Reason explains why that
	// request was rejected.
	Client string `json:"client"`
	Reason string `json:"reason"`
}

// refusedPosts gives one finding for each receiver and status code, for all nodes together.
func (d *diagnosis) refusedPosts() {
	order := func(a, b RefusedPosts) int {
		return cmp.Or(cmp.Compare(a.Receiver, b.Receiver), cmp.Compare(a.Code, b.Code))
	}
	for rest := slices.SortedFunc(slices.Values(d.status.RefusedPosts), order); len(rest) > 0; {
		n := 1
		for n < len(rest) && order(rest[0], rest[n]) == 0 {
			n++
		}
		d.add(rest[0].Receiver, nil, d.refusing(rest[:n]))
		rest = rest[n:]
	}
}

func (d *diagnosis) refusing(runs []RefusedPosts) notice.Notice {
	first := slices.MinFunc(runs, func(a, b RefusedPosts) int { return a.First.Compare(b.First) })
	last := slices.MaxFunc(runs, func(a, b RefusedPosts) int { return a.Last.Compare(b.Last) })
	posts, nodes, where := 0, make([]string, len(runs)), ""
	for i, r := range runs {
		posts, nodes[i] = posts+int(r.Posts), r.Node
	}
	slices.Sort(nodes)
	if d.cluster != nil {
		where = " on " + strings.Join(nodes, ", ")
	}
	n := notice.Notice{Code: notice.ReceiverRefusing, Next: "Fix the client or the receiver's configuration, and then resend the rejected records."}
	n.Message = fmt.Sprintf("Receiver %s has rejected %d HTTP %s %s%s since %s UTC. The most recent came from %s at %s: %s.",
		last.Receiver, posts, plural(posts, "request", "requests"), withStatus(last.Code), where, first.First.UTC().Format(time.DateTime),
		last.Client, last.Last.UTC().Format(time.TimeOnly), strings.TrimRight(last.Reason, ". "))
	if last.Code == http.StatusTooManyRequests || last.Code == http.StatusServiceUnavailable {
		n.Next = "Make sure that the client retries these requests."
	}
	return n
}

func withStatus(code int) string { return fmt.Sprintf("with status %d", code) }
