package recordview

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// maxIdlePreviews bounds the previews that are kept between requests.
	maxIdlePreviews = 8
	// previewLife bounds the use of a preview, because one that adds up totals grows.
	previewLife = time.Minute
	// maxReason bounds the reason of a refusal, in bytes.
	maxReason = 512
)

// preview shows what one sink would write. One request uses it at a time.
type preview struct {
	sinks.Preview
	sink     string
	settings *config.Sink
	made     time.Time
	cancel   context.CancelFunc
}

// newPreview gives the preview a context of its own, which a sink may keep for its rows.
func newPreview(ctx context.Context, sink string, settings *config.Sink) (*preview, error) {
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, cancel)
	var file config.File
	file.Sinks = map[string]config.Sink{sink: *settings}
	made, _, err := sinkbuild.Preview(own, &file, sink)
	p := &preview{Preview: made, sink: sink, settings: settings, made: time.Now(), cancel: cancel}
	if !detach() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		p.release()
		return nil, forward.Refuse(api.ErrConflict, "%s", api.OneLine(err))
	}
	return p, nil
}

func (p *preview) release() {
	if p.Close != nil {
		p.Close()
	}
	p.cancel()
}

// try fills in what the sink would do with a record. An error says nothing about the record.
func (p *preview) try(ctx context.Context, rec *record.Record, seen *api.SeenRecord) error {
	line, rows, refused, err := p.Append(ctx, nil, rec)
	switch {
	case refused != nil:
		seen.Outcome, seen.Reason = api.OutcomeRefused, record.Shorten(refused.Error(), maxReason)
	case rows > 0:
		seen.Outcome, seen.Row = api.OutcomeWritten, bytes.Clone(line[:min(len(line), tailRecordBytes)])
		seen.Clipped = seen.Clipped || len(seen.Row) < len(line)
	default:
		seen.Outcome = api.OutcomeLeftOut
		if m := p.settings.Mapping; m != nil && (m.Each != "" || m.Unwrap != "") {
			seen.Reason = sinkbuild.WhyLeftOut(m)
		}
	}
	return err
}

// Columns names the columns of a sink's mapping, with those of its schema.
func (r *Reader) Columns(ctx context.Context, sink string) ([]string, error) {
	p, err := r.previews.take(ctx, r.node.Configured(), sink)
	if err != nil {
		return nil, err
	}
	defer r.previews.put(p)
	return sinks.Columns(p.Mapper), nil
}

// givesRows runs a sink's whole mapping with the sink's options, which decide about tombstones.
func givesRows(ctx context.Context, sink string, settings *config.Sink, rec *record.Record) (bool, error) {
	p, err := newPreview(ctx, sink, settings)
	if err != nil {
		return false, err
	}
	defer p.release()
	rows := cmp.Or(p.Rows, new(sinks.Rows))
	refused, err := sinks.ApplyAll(ctx, p.Mapper, rec, rows)
	return len(rows.List) > 0, cmp.Or(err, refused)
}

// previews keeps previews between requests. A reader asks many times a second, and a new preview
// compiles its mapping and fetches its schemas.
type previews struct {
	mu     sync.Mutex
	idle   []*preview // oldest first
	closed bool
}

// take returns a preview, which the caller gives back with put.
func (ps *previews) take(ctx context.Context, all Sinks, sink string) (*preview, error) {
	if all[sink] == nil {
		return nil, forward.Refuse(api.ErrNotFound, "unknown sink %q: the configured sinks are %s", sink, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	if p := ps.takeIdle(all[sink]); p != nil {
		return p, nil
	}
	return newPreview(ctx, sink, all[sink])
}

func (ps *previews) takeIdle(settings *config.Sink) *preview {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for i, p := range ps.idle {
		if p.settings == settings {
			ps.idle = slices.Delete(ps.idle, i, i+1)
			return p
		}
	}
	return nil
}

func (ps *previews) put(p *preview) {
	if time.Since(p.made) > previewLife {
		p.release()
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.idle = append(ps.idle, p)
	ps.trim()
}

func (ps *previews) close() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.closed = true
	ps.trim()
}

func (ps *previews) trim() {
	for len(ps.idle) > maxIdlePreviews || (ps.closed && len(ps.idle) > 0) {
		ps.idle[0].release()
		ps.idle = slices.Delete(ps.idle, 0, 1)
	}
}
