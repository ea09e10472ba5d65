package admin

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// RecordNode is what a [PageNode] that shows the records of its log implements in addition.
type RecordNode interface {
	PageNode
	Records() RecordReader
}

// RecordReader reads this node's copy of the log. Its methods change nothing, and give answers of
// bounded size.
type RecordReader interface {
	// Tail returns the records that follow a place. It does not wait for any.
	Tail(ctx context.Context, q api.TailQuery) (api.Tail, error)
	// Trace tells what became of a record.
	Trace(ctx context.Context, id record.RecordID) (api.Trace, error)
	// FirstRecords returns the first records of a batch that is cut.
	FirstRecords(ctx context.Context, id record.BatchID) (api.BatchRecords, error)
	// Newest returns the last records of a topic.
	Newest(ctx context.Context, topic string) (api.TopicRecords, error)
}

const (
	// maxReaders bounds the requests for records that are being answered, and so their memory.
	maxReaders = 4
	// readerWait is how long a further request waits for its turn.
	readerWait = time.Second
)

// recordRoutes are for operators, like a parked record.
func recordRoutes(node Node) []Route {
	readers := &recordReaders{turns: make(chan struct{}, maxReaders)}
	readers.node, _ = node.(RecordNode)
	return []Route{{
		Pattern: "GET /api/v1/tail", Who: Operators, Summary: "Returns the records that follow a position in the log, across all lanes.",
		Query: []Parameter{
			{"after", "now", `The "next" value of the previous response. The default is "now", which means the end of the log.`},
			{"topic", "clicks", "Restricts the result to this topic."},
			{"sink", "files", "Restricts the result to the records that this sink receives, and includes what the sink would write."},
		},
		Answer: api.Tail{}, Serve: readers.inTurn(readers.tail),
	}, {
		Pattern: "GET /api/v1/trace/{topic}/{partition}/{offset}", Who: Operators, Summary: "Returns the batch that contains a record, and the record's outcome at each sink.",
		Answer: api.Trace{}, Serve: readers.inTurn(readers.trace),
	}, {
		Pattern: "GET /api/v1/batches/{batch}/records", Who: Operators, Summary: "Returns the first 10 records of a batch.",
		Answer: api.BatchRecords{}, Serve: readers.inTurn(readers.first),
	}, {
		Pattern: "GET /api/v1/topics/{topic}/records", Who: Operators, Summary: "Returns the newest 10 records of a topic.",
		Answer: api.TopicRecords{}, Serve: readers.inTurn(readers.newest),
	}}
}

// recordReaders serves the requests for records.
type recordReaders struct {
	node  RecordNode // nil if the node shows none
	turns chan struct{}
}

// inTurn holds a turn until the answer is sent. A stop of the node ends the read and the write.
func (s *recordReaders) inTurn(serve endpoint) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.node == nil {
			fail(w, errNoFile)
			return
		}
		select {
		case s.turns <- struct{}{}:
			defer func() { <-s.turns }()
		case <-time.After(readerWait):
			answer(w, http.StatusServiceUnavailable, api.Problem{Error: fmt.Sprintf("this node is already reading records for %d other requests; try again", maxReaders)})
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		stopped, out := s.node.Page().Stopped(), http.NewResponseController(w)
		defer atStop(stopped, cancel)()
		body, err := serve(r.WithContext(ctx))
		if err != nil {
			fail(w, err)
			return
		}
		_ = out.SetWriteDeadline(time.Now().Add(eventWait))
		defer unblockAtStop(stopped, out)()
		answer(w, http.StatusOK, body)
	}
}

func (s *recordReaders) tail(r *http.Request) (any, error) {
	query := r.URL.Query()
	return s.node.Records().Tail(r.Context(), api.TailQuery{Topic: query.Get("topic"), Sink: query.Get("sink"), After: query.Get("after")})
}

func (s *recordReaders) trace(r *http.Request) (any, error) {
	partition, err1 := strconv.ParseUint(r.PathValue("partition"), 10, 31)
	offset, err2 := strconv.ParseUint(r.PathValue("offset"), 10, 63)
	if err1 != nil || err2 != nil {
		return nil, invalid("the partition and the offset must be non-negative integers")
	}
	return s.node.Records().Trace(r.Context(), record.RecordID{Topic: r.PathValue("topic"), Partition: int32(partition), Offset: int64(offset)})
}

func (s *recordReaders) first(r *http.Request) (any, error) {
	id, err := record.ParseBatchID(r.PathValue("batch"))
	if err != nil {
		return nil, invalid(err.Error())
	}
	return s.node.Records().FirstRecords(r.Context(), id)
}

func (s *recordReaders) newest(r *http.Request) (any, error) {
	return s.node.Records().Newest(r.Context(), r.PathValue("topic"))
}
