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

// preview implements `sinks resume --dry-run` for one sink.
func (o resumeOrder) preview(ctx context.Context, sink string, _ func(string)) (api.ResumePreview, error) {
	if err := o.checkSelection(sink); err != nil {
		return api.ResumePreview{}, err
	}
	preview, err := o.client.PreviewResume(ctx, sink, o.accepts)
	if response, ok := errors.AsType[*apiclient.AnswerError](err); ok && response.Status == http.StatusNotFound {
		return preview, explainMissingPreview(ctx, o.client, err)
	}
	return preview, err
}

// explainMissingPreview distinguishes a node that predates the dry run from an unknown sink.
func explainMissingPreview(ctx context.Context, client *apiclient.Client, notFound error) error {
	status, err := client.Status(ctx)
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
