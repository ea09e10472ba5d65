package admin

import (
	"cmp"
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
	Trace(ctx context.Context, id record.RecordID, decode bool) (api.Trace, error)
	// Find returns the next section of a search.
	Find(ctx context.Context, q api.SearchQuery) (api.Search, error)
	// FirstRecords returns the first records of a batch that is cut.
	FirstRecords(ctx context.Context, id record.BatchID, decode bool) (api.BatchRecords, error)
	// Newest returns the last records of a topic.
	Newest(ctx context.Context, topic string, decode bool) (api.TopicRecords, error)
	// Decode returns the decoded key and value of any record.
	Decode(ctx context.Context, rec *record.Record) *api.Decoded
}

const (
	// maxReaders bounds the requests for records that are being answered, and so their memory.
	maxReaders = 4
	// readerWait is how long a further request waits for its turn.
	readerWait = time.Second
	// searchWait is how long a request of a search waits for its turn. Only one runs at a time, because
	// it keeps a processor busy. Each takes about a second, so several searches alternate.
	searchWait = 8 * time.Second
)

// decodeParameter is accepted by every route that returns a record from the log.
func decodeParameter() Parameter {
	return Parameter{"decode", true, `Set to true to add the field "decoded" to each record, with its key and value as JSON.`}
}

// recordRoutes are for operators, like a parked record. That includes the search, whose counts and
// errors reveal the contents of records even when nothing matches.
func recordRoutes(node Node) []Route {
	records, _ := node.(RecordNode)
	readers := &recordReaders{
		node: records, turns: make(chan struct{}, maxReaders), wait: readerWait,
		busy: fmt.Sprintf("this node is already reading records for %d other requests; try again", maxReaders),
	}
	searchers := &recordReaders{node: records, turns: make(chan struct{}, 1), wait: searchWait, busy: "this node is busy with other searches; try again"}
	decode := []Parameter{decodeParameter()}
	return []Route{{
		Pattern: "GET /api/v1/tail", Who: Operators, Summary: "Returns the records that follow a position in the log, across all lanes.",
		Query: []Parameter{
			{"after", "now", `The "next" value of the previous response. The default is "now", which means the end of the log.`},
			{"topic", "clicks", "Restricts the result to this topic."},
			{"sink", "files", "Restricts the result to the records that this sink receives, and includes what the sink would write."},
			decodeParameter(),
		},
		Answer: api.Tail{}, Serve: readers.inTurn(serveTail),
	}, {
		Pattern: "GET /api/v1/trace/{topic}/{partition}/{offset}", Who: Operators, Summary: "Returns the batch that contains a record, and the record's outcome at each sink.",
		Query: decode, Answer: api.Trace{}, Serve: readers.inTurn(serveTrace),
	}, {
		Pattern: "GET /api/v1/search", Who: Operators, Summary: "Searches one section of the log by key or expression, newest records first, and traces each match.",
		Query: []Parameter{
			{"key", "4711", `Matches the whole key or any of its fields. A JSON object matches several fields. Without "key" and "where", every record matches.`},
			{"where", "offset>0", "An expression that must be true for the record."},
			{"topic", "clicks", "Restricts the search to this topic."},
			{"since", "2026-01-31T12:00:00Z", "Restricts the search to the batches that were cut at or after this time, in RFC 3339 format."},
			{"until", "2026-01-31T13:00:00Z", "Restricts the search to the batches that were cut before this time, in RFC 3339 format."},
			{"limit", uint32(api.DefaultSearchLimit), "The largest number of matches in the response. The default is 10, and the maximum is 100."},
			{"after", "", `Continues the search. Pass the "next" value of the previous response.`},
			decodeParameter(),
		},
		Answer: api.Search{}, Serve: searchers.inTurn(serveSearch),
	}, {
		Pattern: "GET /api/v1/batches/{batch}/records", Who: Operators, Summary: "Returns the first 10 records of a batch.",
		Query: decode, Answer: api.BatchRecords{}, Serve: readers.inTurn(serveFirstRecords),
	}, {
		Pattern: "GET /api/v1/topics/{topic}/records", Who: Operators, Summary: "Returns the newest 10 records of a topic.",
		Query: decode, Answer: api.TopicRecords{}, Serve: readers.inTurn(serveNewestRecords),
	}}
}

// recordReaders limits the requests for records that are served at the same time.
type recordReaders struct {
	node  RecordNode // nil if the node shows none
	turns chan struct{}
	wait  time.Duration
	// busy is the error for a request that has waited in vain.
	busy string
}

// recordEndpoint is an [endpoint] that reads the log.
type recordEndpoint func(r *http.Request, records RecordReader, decode bool) (any, error)

// inTurn holds a turn until the answer is sent. A stop of the node ends the read and the write.
func (s *recordReaders) inTurn(serve recordEndpoint) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.node == nil {
			fail(w, errNoFile)
			return
		}
		decode, err := asksToDecode(r)
		if err != nil {
			fail(w, err)
			return
		}
		select {
		case s.turns <- struct{}{}:
			defer func() { <-s.turns }()
		case <-r.Context().Done():
			return
		case <-time.After(s.wait):
			answer(w, http.StatusServiceUnavailable, api.Problem{Error: s.busy})
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		stopped, out := s.node.Page().Stopped(), http.NewResponseController(w)
		defer atStop(stopped, cancel)()
		body, err := serve(r.WithContext(ctx), s.node.Records(), decode)
		if err != nil {
			fail(w, err)
			return
		}
		_ = out.SetWriteDeadline(time.Now().Add(eventWait))
		defer unblockAtStop(stopped, out)()
		answer(w, http.StatusOK, body)
	}
}

func asksToDecode(r *http.Request) (bool, error) {
	decode, err := strconv.ParseBool(cmp.Or(r.URL.Query().Get("decode"), "false"))
	if err != nil {
		return false, invalid("decode must be true or false")
	}
	return decode, nil
}

func serveTail(r *http.Request, records RecordReader, decode bool) (any, error) {
	query := r.URL.Query()
	return records.Tail(r.Context(), api.TailQuery{Topic: query.Get("topic"), Sink: query.Get("sink"), After: query.Get("after"), Decode: decode})
}

func serveTrace(r *http.Request, records RecordReader, decode bool) (any, error) {
	partition, err1 := strconv.ParseUint(r.PathValue("partition"), 10, 31)
	offset, err2 := strconv.ParseUint(r.PathValue("offset"), 10, 63)
	if err1 != nil || err2 != nil {
		return nil, invalid("the partition and the offset must be non-negative integers")
	}
	return records.Trace(r.Context(), record.RecordID{Topic: r.PathValue("topic"), Partition: int32(partition), Offset: int64(offset)}, decode)
}

func serveSearch(r *http.Request, records RecordReader, decode bool) (_ any, err error) {
	query := r.URL.Query()
	q := api.SearchQuery{Key: query.Get("key"), Where: query.Get("where"), Topic: query.Get("topic"), After: query.Get("after"), Decode: decode}
	q.Limit, err = strconv.Atoi(cmp.Or(query.Get("limit"), strconv.Itoa(api.DefaultSearchLimit)))
	if err != nil || q.Limit < 1 || q.Limit > api.MaxSearchLimit {
		return nil, invalid(fmt.Sprintf("limit must be an integer from 1 to %d", api.MaxSearchLimit))
	}
	for name, at := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		if text := query.Get(name); text != "" && at.UnmarshalText([]byte(text)) != nil {
			return nil, invalid(name + " must be a time such as 2026-01-31T12:00:00Z")
		}
	}
	if !q.Until.IsZero() && !q.Since.Before(q.Until) {
		return nil, invalid("the time range is empty, because its start is not before its end")
	}
	return records.Find(r.Context(), q)
}

func serveFirstRecords(r *http.Request, records RecordReader, decode bool) (any, error) {
	id, err := record.ParseBatchID(r.PathValue("batch"))
	if err != nil {
		return nil, invalid(err.Error())
	}
	return records.FirstRecords(r.Context(), id, decode)
}

func serveNewestRecords(r *http.Request, records RecordReader, decode bool) (any, error) {
	return records.Newest(r.Context(), r.PathValue("topic"), decode)
}
