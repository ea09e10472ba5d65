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

	"forebay/sinks/internal/bulk"
)

var (
	errStream       = errors.New("the index is a data stream")
	errFailureStore = errors.New("the server moved the document to the data stream's failure store, where ordinary searches do not find it; query INDEX::failures for the reason")
)

// writer makes bulk requests, and says what their answers mean.
type writer struct {
	client   *bulk.Client
	settings *Settings
	names    *names
}

// post returns an outcome for each of a body's actions.
func (w *writer) post(ctx context.Context, body []byte, actions int) ([]*outcome, error) {
	path := "/_bulk?filter_path=items.*._index,items.*._id,items.*.status,items.*.result,items.*.error,items.*.failure_store"
	if w.settings.Pipeline != "" {
		path += "&pipeline=" + url.QueryEscape(w.settings.Pipeline)
	}
	text, err := w.client.Do(ctx, bulk.Request{
		Method: http.MethodPost, Path: path, Header: http.Header{"Content-Type": {"application/x-ndjson"}}, Body: body,
	})
	if err != nil {
		return nil, w.judgeRequest(err, indexIn(body), actions)
	}
	var answer struct {
		Items []struct{ Index, Create, Delete *outcome }
	}
	if json.Unmarshal(text, &answer) != nil || len(answer.Items) != actions {
		return nil, fmt.Errorf("unexpected response to a bulk request of %d records (check the url): %s", actions, bulk.Quote(string(text[:min(len(text), 200)])))
	}
	outcomes := make([]*outcome, actions)
	missing := new(outcome)
	for i, item := range answer.Items {
		outcomes[i] = cmp.Or(item.Index, item.Create, item.Delete, missing)
	}
	if !slices.ContainsFunc(outcomes, (*outcome).failed) {
		return outcomes, nil
	}
	if err := w.checkShared(outcomes); err != nil {
		return nil, err
	}
	return outcomes, restoreOrder(outcomes, idsIn(body))
}

// judgeRequest gives a verdict on a request that has failed whole. Some versions turn one down for
// a data stream in it.
func (w *writer) judgeRequest(err error, firstIndex []byte, actions int) error {
	switch status, answered := errors.AsType[*bulk.StatusError](err); {
	case !answered || (status.Code != http.StatusBadRequest && status.Code != http.StatusInternalServerError):
		return err
	case !strings.Contains(string(status.Body), onlyCreate):
		return bulk.Judged(bulk.Unexplained, err)
	case actions > 1:
		return bulk.Judged(bulk.Rejected, err)
	}
	return w.foundStream(firstIndex)
}

// checkShared fails the whole request if several records have an error that one may have caused.
func (w *writer) checkShared(outcomes []*outcome) error {
	seen := map[string]bool{}
	for _, o := range outcomes {
		f := o.Error
		if !o.failed() || f.blamesIndex() {
			continue
		}
		if verdict := w.verdictOn(o); verdict == bulk.Unexplained || f.mayBeOfAnother() {
			if seen[f.Error()] {
				return bulk.Judged(verdict, f)
			}
			seen[f.Error()] = true
		}
	}
	return nil
}

func (w *writer) foundStream(index []byte) error {
	if w.settings.keyed() {
		return fmt.Errorf("%w, in which documents cannot be replaced; remove key, or choose an index name that does not match a data stream template", errStream)
	}
	w.names.addStream(string(index))
	return errStream
}

// judge returns nil if an action is done, and otherwise an error with a verdict. Version conflicts
// are the caller's.
func (w *writer) judge(index []byte, o *outcome) error {
	switch f := o.Error; {
	case f == nil && o.FailureStore == "used":
		return bulk.Judged(bulk.Rejected, errFailureStore)
	case f == nil && (o.Status/100 == 2 || o.Status == http.StatusNotFound): // nothing to delete
		if o.Index != string(index) {
			w.names.addIndirect(index, o.Index)
		}
		return nil
	case f == nil:
		return fmt.Errorf("the server returned status %d for a record", o.Status)
	case strings.Contains(f.Reason, onlyCreate):
		return w.foundStream(index)
	}
	if verdict := w.verdictOn(o); verdict != bulk.Failed {
		return bulk.Judged(verdict, o.Error)
	}
	return fmt.Errorf("the index is not accepting writes: %w", o.Error)
}

// verdictOn takes an outcome with an error.
func (w *writer) verdictOn(o *outcome) bulk.Verdict {
	switch f := o.Error; {
	case f.exceedsMemory():
		return bulk.Unexplained
	case o.Status == http.StatusTooManyRequests || o.Status == http.StatusServiceUnavailable:
		return bulk.Busy
	case f.blamesServer():
		return bulk.Failed
	case f.blamesIndex() && strings.Contains(w.settings.Index, "{"): // the record has chosen it
		return bulk.Unexplained
	case f.blamesIndex():
		return bulk.Failed
	case f.blamesRecord():
		return bulk.Rejected
	}
	return bulk.Unexplained
}

// mark gives a record the result of judge. It returns that if the record must come again.
func mark(p *bulk.Piece, i int, result error) error {
	switch {
	case result == nil:
		p.Take(i)
	case bulk.VerdictOf(result) == bulk.Rejected:
		p.Reject(i, result)
		return nil
	case bulk.VerdictOf(result) == bulk.Unexplained:
		p.Fail(i, result)
	}
	return result
}

// graver picks the error of a request from those of two records. An outage goes before an
// unexplained error, so that it casts no suspicion on a record.
func graver(first, next error) error {
	if first == nil || (next != nil && bulk.VerdictOf(first) == bulk.Unexplained) {
		return next
	}
	return first
}
