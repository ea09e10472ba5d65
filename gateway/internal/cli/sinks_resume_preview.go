package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

var predatesResumePreview = regexp.MustCompile(`^0\.[0-5]\.`)

// previewResume implements `sinks resume --dry-run`.
func (p *program) previewResume(ctx context.Context, r *remote, sink string, accepts api.SinkResumption) error {
	preview, err := r.client().PreviewResume(ctx, sink, accepts)
	if response, ok := errors.AsType[*apiclient.AnswerError](err); ok && response.Status == http.StatusNotFound {
		return explainMissingPreview(ctx, r, err)
	}
	if err != nil {
		return err
	}
	for _, text := range preview.Warnings {
		fmt.Fprintln(p.err, "warning: "+text)
	}
	return r.done(p.out, preview, "%s", resumeSummary(preview))
}

// explainMissingPreview distinguishes a node that predates the dry run from an unknown sink.
func explainMissingPreview(ctx context.Context, r *remote, notFound error) error {
	status, err := r.client().Status(ctx)
	if err == nil && predatesResumePreview.MatchString(status.Version) {
		return fmt.Errorf("the node runs version %s, but --dry-run requires 0.6 or later; nothing was changed", status.Version)
	}
	return notFound
}

func resumeSummary(preview api.ResumePreview) string {
	text := "dry run: sink " + preview.Sink + " can be resumed"
	if !preview.Paused {
		text = "dry run: sink " + preview.Sink + " is not paused; resuming it would retry a failed delivery immediately"
	}
	if preview.FromKafka {
		text += "\nIt would backfill its next records from Kafka."
	} else {
		text += fmt.Sprintf("\nBatches waiting in the log: %d.", preview.Batches)
	}
	if preview.NewMapping {
		text += "\nIt would switch to the changed mapping in the configuration file."
	}
	return text
}
