package apiclient

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// RewindSink sets a sink back, or undoes that.
func (c *Client) RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error) {
	return call[api.SinkRewound](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/rewind", order)
}

// ResumeSink lets a sink go on, and says what the operator accepts.
func (c *Client) ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) (api.SinkResumed, error) {
	return call[api.SinkResumed](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/resume", accepts)
}

// PreviewResume reports what ResumeSink would do. It has a route of its own, because a node of 0.5
// ignores unknown fields in a resume request, and would resume the sink.
func (c *Client) PreviewResume(ctx context.Context, name string, accepts api.SinkResumption) (api.ResumePreview, error) {
	return call[api.ResumePreview](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/resume/preview", accepts)
}

// RepairSink rewinds a sink, deletes its rows and resumes it. It returns when they are back.
func (c *Client) RepairSink(ctx context.Context, name string, order api.RewindOrder, progress func(string)) (none api.SinkRepaired, _ error) {
	answer, err := c.send(ctx, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/repair", order, 0)
	if err != nil {
		return none, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return none, c.refusal(answer)
	}
	lines := bufio.NewScanner(answer.Body)
	lines.Buffer(nil, maxAnswer)
	for lines.Scan() {
		var event api.RepairEvent
		switch data, isData := bytes.CutPrefix(lines.Bytes(), []byte("data: ")); {
		case !isData || json.Unmarshal(data, &event) != nil:
		case event.Error != "":
			return none, errors.New(event.Error)
		case event.Result != nil:
			return *event.Result, nil
		default:
			progress(event.Progress)
		}
	}
	return none, fmt.Errorf("the repair was interrupted, and sink %s may still be paused; repeat the command to finish the repair", name)
}
