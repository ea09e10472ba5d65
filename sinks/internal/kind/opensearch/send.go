package opensearch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"forebay/sinks/internal/bulk"
)

var errStream = errors.New("the index is a data stream")

// outcome is the server's answer to one record.
type outcome struct {
	Index  string `json:"_index"`
	Status int    `json:"status"`
	Error  *fault `json:"error"`
}

type fault struct {
	Type   string `json:"type"`
	Reason string `json:"reason"`
	Cause  *fault `json:"caused_by"`
}

func (f *fault) Error() string {
	// The id would fill the room that a refusal has for its reason.
	reason, _, _ := strings.Cut(f.Reason, " in document with id '")
	if f.Cause != nil {
		reason += ": " + f.Cause.Reason
	}
	return f.Type + ": " + bulk.Quote(reason)
}

// blamesRecord lists what is known to be a record's fault. Anything else makes the sink wait.
func (f *fault) blamesRecord() bool {
	if f.Type == "illegal_argument_exception" { // only the text tells these apart
		ofIndex := []string{"no write index", "pipeline with id", "pipeline processor", "alias [", "index [", "analyzer [", "document id is not supported", "validation failed"}
		return !slices.ContainsFunc(ofIndex, func(start string) bool { return strings.HasPrefix(strings.ToLower(f.Reason), start) })
	}
	return slices.Contains([]string{
		"mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception", "mapper_exception",
		"json_parse_exception", "x_content_parse_exception", "timestamp_error", "fail_processor_exception", "script_exception",
	}, f.Type) && !strings.HasPrefix(f.Reason, "Failed to parse mapping") && !strings.HasPrefix(f.Reason, "timed out")
}

// Send implements [bulk.Protocol].
func (k *sink) Send(ctx context.Context, p *bulk.Piece) error {
	path := "/_bulk?filter_path=items.*._index,items.*.status,items.*.error"
	if k.settings.Pipeline != "" {
		path += "&pipeline=" + url.QueryEscape(k.settings.Pipeline)
	}
	text, err := k.client.Do(ctx, bulk.Request{
		Method: http.MethodPost, Path: path, Header: http.Header{"Content-Type": {"application/x-ndjson"}}, Body: p.Body(),
	})
	if status, ok := errors.AsType[*bulk.StatusError](err); ok && status.Code == http.StatusBadRequest {
		return k.judgeRequest(p, status)
	}
	if err != nil {
		return err
	}
	var answer struct {
		Items []struct{ Index, Create, Delete *outcome }
	}
	if json.Unmarshal(text, &answer) != nil || len(answer.Items) != p.Len() {
		return fmt.Errorf("the answer is not that to a bulk request of %d records: check the url: %s", p.Len(), bulk.Quote(string(text[:min(len(text), 200)])))
	}
	for i, item := range answer.Items {
		if err != nil && item.Delete != nil {
			continue // it must follow an earlier record that comes again
		}
		err = cmp.Or(err, k.judge(p, i, cmp.Or(item.Index, item.Create, item.Delete, new(outcome))))
	}
	return err
}

// judgeRequest serves the versions that turn a whole request down for a data stream in it.
func (k *sink) judgeRequest(p *bulk.Piece, status *bulk.StatusError) error {
	switch {
	case !strings.Contains(string(status.Body), onlyCreate):
		return status
	case p.Len() > 1:
		return bulk.Judged(bulk.Rejected, status)
	}
	return k.foundStream(indexIn(p.Record(0)))
}

const onlyCreate = "op_type of create are allowed in data streams"

func (k *sink) foundStream(index []byte) error {
	if k.settings.keyed() {
		return fmt.Errorf("%w, which replaces no document: leave key out, or choose a name that no template of a data stream matches", errStream)
	}
	k.names.addStream(string(index))
	return errStream
}

// judge marks a record, or says why it must be sent again.
func (k *sink) judge(p *bulk.Piece, i int, o *outcome) error {
	index := indexIn(p.Record(i))
	switch f := o.Error; {
	case f == nil && (o.Status/100 == 2 || o.Status == http.StatusNotFound): // nothing to delete
		p.Take(i)
		if o.Index != string(index) {
			k.names.indirect.Store(true)
		}
	case f == nil:
		return fmt.Errorf("the server answers a record with the status %d", o.Status)
	case f.Type == "version_conflict_engine_exception":
		if err := k.checkNewer(f); err != nil {
			p.Reject(i, err)
		} else {
			p.Take(i)
		}
	case o.Status == http.StatusTooManyRequests || o.Status == http.StatusServiceUnavailable:
		return bulk.Judged(bulk.Busy, f)
	case strings.Contains(f.Reason, onlyCreate):
		return k.foundStream(index)
	case f.blamesRecord():
		p.Reject(i, f)
	default:
		return fmt.Errorf("the index takes no records now: %w", f)
	}
	return nil
}

// checkNewer returns nil if the stored document can stem from a newer record. Otherwise its
// version would swallow every further record of its key.
func (k *sink) checkNewer(conflict *fault) error {
	const before = "current version ["
	var stored int64
	if at := strings.LastIndex(conflict.Reason, before); at >= 0 {
		_, _ = fmt.Sscanf(conflict.Reason[at+len(before):], "%d", &stored) // 0 passes
	}
	most := time.Now().Add(24*time.Hour).UnixMilli() * versionsPerCut
	if k.settings.Order == byOffset {
		most = 1e18 // versions by the log lie above
	}
	if stored < most {
		return nil
	}
	return fmt.Errorf("the stored document has the version %d, which comes from a wrong clock, another writer or another order: reindex without versions", stored)
}
