package admin

import (
	"context"
	"net/http"
	"time"
)

// OffsetControl tells and sets where the receivers are in Kafka. A [Node] may implement it.
type OffsetControl interface {
	// Lag asks Kafka, through the leader of each lane. What cannot be learnt is in Lag.Problems.
	Lag(ctx context.Context) (Lag, error)
	// SetOffsets moves partitions. The moves are durable when it returns nil. After an error some
	// may have been made, and the error says so.
	SetOffsets(ctx context.Context, order OffsetsOrder) (OffsetsSet, error)
}

// Lag is /api/v1/lag.
type Lag struct {
	Partitions []PartitionLag `json:"partitions"`
	// Problems says which partitions or figures are missing. It is empty if none is.
	Problems []string `json:"problems"`
}

// PartitionLag tells what waits in Kafka for one partition. Next, End and Lag are -1 if unknown.
type PartitionLag struct {
	Receiver string `json:"receiver"`
	// Topic is "receiver:topic", except for the default receiver.
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	Next      int64  `json:"next"`
	End       int64  `json:"end"`
	// Lag counts the offsets from Next to End.
	Lag int64 `json:"lag"`
	// Oldest is the timestamp of the first record that is not yet taken in, and AgeSeconds is its
	// age. They are null and 0 if no record waits, or if its timestamp is not known.
	Oldest     *time.Time `json:"oldest"`
	AgeSeconds float64    `json:"ageSeconds"`
	State      string     `json:"state"`
}

// OffsetsOrder is the body of offsets/set.
type OffsetsOrder struct {
	// Topic is named as in PartitionLag.
	Topic string `json:"topic"`
	// Partitions is empty for all of the topic.
	Partitions []int32 `json:"partitions,omitempty"`
	// To is an offset, a time as in RFC 3339, "earliest" or "latest".
	To string `json:"to"`
	// DryRun only returns the moves that would be made.
	DryRun bool `json:"dryRun,omitempty"`
}

// OffsetsSet is the answer of offsets/set.
type OffsetsSet struct {
	DryRun bool         `json:"dryRun"`
	Moves  []OffsetMove `json:"moves"`
}

// OffsetMove is the change of one partition's next offset. Skips and Repeats count the offsets
// between From and To. At least one of them is 0.
type OffsetMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lane      uint32 `json:"lane"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	Skips     int64  `json:"skips"`
	Repeats   int64  `json:"repeats"`
}

func offsetRoutes(node Node) []Route {
	offsets, ok := node.(OffsetControl)
	return []Route{{
		Pattern: "GET /api/v1/lag", Who: Readers, Summary: "What waits in Kafka for each partition, and since when.",
		Answer: Lag{}, Serve: endpoint(func(r *http.Request) (any, error) {
			if !ok {
				return Lag{Partitions: []PartitionLag{}, Problems: []string{}}, nil
			}
			return offsets.Lag(r.Context())
		}),
	}, {
		Pattern: "POST /api/v1/offsets/set", Summary: "Sets the next offsets of a topic, and tells what that repeats or skips.",
		Body: OffsetsOrder{Topic: "clicks", To: "latest", DryRun: true}, Answer: OffsetsSet{},
		Serve: withBody(func(r *http.Request, body OffsetsOrder) (any, error) {
			switch {
			case body.Topic == "" || body.To == "":
				return nil, invalid("say the topic, and where to set it to")
			case !ok:
				return nil, ErrNotFound
			}
			return offsets.SetOffsets(r.Context(), body)
		}),
	}}
}

// Lag asks what waits in Kafka.
func (c *Client) Lag(ctx context.Context) (Lag, error) {
	return call[Lag](ctx, c, http.MethodGet, "/api/v1/lag", nil)
}

// SetOffsets sets the next offsets of a topic.
func (c *Client) SetOffsets(ctx context.Context, order OffsetsOrder) (OffsetsSet, error) {
	return call[OffsetsSet](ctx, c, http.MethodPost, "/api/v1/offsets/set", order)
}
