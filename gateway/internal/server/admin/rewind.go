package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"forebay/internal/api"
)

// Rewinder has a sink get batches again. A [Node] may implement it. Changes are durable when a
// method returns nil. After an error some lanes may have changed, and the call can be repeated.
type Rewinder interface {
	// RewindSink pauses a sink and sets it back, in all lanes.
	RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error)
	// RepairSink also deletes the rows, resumes the sink and waits for it. It calls progress on
	// the caller's goroutine.
	RepairSink(ctx context.Context, name string, order api.RewindOrder, progress func(string)) (api.SinkRepaired, error)
	// ResumeSink lets a sink go on, in all lanes.
	ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) (api.SinkResumed, error)
	// PreviewResume runs the checks of ResumeSink, and changes nothing.
	PreviewResume(ctx context.Context, name string, accepts api.SinkResumption) (api.ResumePreview, error)
}

func rewindRoutes(node Node) []Route {
	rewinder, able := node.(Rewinder)
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/rewind", Summary: "Pauses a sink, rewinds it in the log or in Kafka, and reports what will be redelivered.",
		Body: api.RewindOrder{To: "oldest", DryRun: true}, Answer: api.SinkRewound{},
		Serve: withBody(func(r *http.Request, body api.RewindOrder) (any, error) {
			switch {
			case mixesSources(body):
				return nil, invalid(mixedSources)
			case body.Undo == (body.To != "" || body.From != ""):
				return nil, invalid(`specify either a position to rewind to ("to" or "from") or "undo"`)
			case body.Undo && len(body.Topics) > 0:
				return nil, invalid(`"undo" cancels the whole rewind, and cannot be combined with "topics"`)
			case !able:
				return nil, api.ErrNotFound
			}
			return rewinder.RewindSink(r.Context(), r.PathValue("name"), body)
		}),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/repair",
		Summary: "Rewinds an SQL sink, deletes the rows that will be redelivered and resumes the sink, " +
			"streaming the progress and the result or error as server-sent events.",
		Body: api.RewindOrder{To: "oldest", DryRun: true}, Answer: Media(eventType),
		Serve: serveRepair(rewinder),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/resume/preview", Summary: "Reports what resuming a sink would do, without changing anything.",
		Body: api.SinkResumption{}, Answer: api.ResumePreview{},
		Serve: withBody(func(r *http.Request, accepts api.SinkResumption) (any, error) {
			if !able {
				return nil, api.ErrNotFound
			}
			return rewinder.PreviewResume(r.Context(), r.PathValue("name"), accepts)
		}),
	}}
}

const mixedSources = `"from" requests a backfill and cannot be combined with "to"`

func mixesSources(order api.RewindOrder) bool {
	return order.From != "" && order.To != ""
}

// serveRepair ends the repair if its client goes away. rewinder may be nil.
func serveRepair(rewinder Rewinder) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		events := repairEvents{w: w}
		var result api.SinkRepaired
		_, err := withBody(func(r *http.Request, order api.RewindOrder) (_ any, err error) {
			switch {
			case mixesSources(order):
				return nil, invalid(mixedSources)
			case order.Undo || (order.To == "" && order.From == ""):
				return nil, invalid(`specify a position to rewind to ("to" or "from")`)
			case rewinder == nil:
				return nil, api.ErrNotFound
			}
			progress := func(text string) { events.send(api.RepairEvent{Progress: text}) }
			result, err = rewinder.RepairSink(r.Context(), r.PathValue("name"), order, progress)
			return nil, err
		})(r)
		switch {
		case err == nil:
			events.send(api.RepairEvent{Result: &result})
		case events.begun:
			events.send(api.RepairEvent{Error: err.Error()})
		default:
			fail(w, err)
		}
	}
}

// repairEvents is a response that may last for hours.
type repairEvents struct {
	w     http.ResponseWriter
	begun bool
}

// send ignores errors, because a broken connection also ends the request's context.
func (e *repairEvents) send(event api.RepairEvent) {
	out := http.NewResponseController(e.w)
	if !e.begun {
		e.begun = true
		e.w.Header().Set("Content-Type", eventType)
		e.w.Header().Set("X-Accel-Buffering", "no")
		_ = out.SetReadDeadline(time.Time{})
	}
	data, _ := json.Marshal(event) // cannot fail for this type
	_ = out.SetWriteDeadline(time.Now().Add(eventWait))
	_, _ = fmt.Fprintf(e.w, "data: %s\n\n", data)
	_ = out.Flush()
	_ = out.SetWriteDeadline(time.Time{})
}
