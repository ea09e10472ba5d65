package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) tailCommand() *cobra.Command {
	var (
		r       remote
		query   api.TailQuery
		printer tailPrinter
	)
	c := &cobra.Command{
		Use:   "tail",
		Short: "Follow the records that enter the log, or what a sink would write",
		Long: `Prints the records of all lanes as they enter the log, from now until Ctrl-C.
With --sink it prints the rows that the sink would write. Records that the sink
would refuse or leave out are then reported on stderr.

A slow reader holds nothing up. If the log releases batches before they are
read, stderr says so. If node.token is set, FOREBAY_TOKEN must have it.`,
		Example: `  forebay tail --topic clicks
  forebay tail --sink popularity -n 10`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("count") && printer.count < 1 {
				return usageError{fmt.Errorf("--count %d: want 1 or more", printer.count)}
			}
			printer.out, printer.notes = p.out, p.err
			err := r.client().Follow(c.Context(), query, printer.print)
			printer.noteLeftOut()
			if errors.Is(err, errCounted) || c.Context().Err() != nil {
				return nil
			}
			return err
		},
	}
	r.registerNode(p, c)
	printer.output.register(c)
	c.Flags().StringVar(&query.Topic, "topic", "", "only this `TOPIC`, or RECEIVER:TOPIC")
	c.Flags().StringVar(&query.Sink, "sink", "", "print what the sink `NAME` would write")
	c.Flags().IntVarP(&printer.count, "count", "n", 0, "end after printing `N` records")
	return c
}

var errCounted = errors.New("--count is reached")

// leftOutEvery is the least time between two notes about records that a mapping leaves out.
const leftOutEvery = 5 * time.Second

// tailPrinter prints the answers of a tail.
type tailPrinter struct {
	out, notes io.Writer
	output     textOutput
	count      int // 0 is no end

	begun            bool
	printed, leftOut int
	whyLeftOut       string
	notedAt          time.Time
	header           []byte
	warnings         []string
}

func (t *tailPrinter) print(tail api.Tail) error {
	if !t.begun {
		t.begun = true
		t.note("waiting for new records; Ctrl-C ends")
	}
	for _, warning := range tail.Warnings {
		if !slices.Contains(t.warnings, warning) {
			t.note("warning: %s", warning)
		}
	}
	t.warnings = tail.Warnings
	for _, m := range tail.Missed {
		t.note("warning: records may be missing here: the log released batches %s to %s before tail had read them",
			api.ShortBatch(m.First), api.ShortBatch(m.Last))
	}
	for _, rec := range tail.Records {
		if err := t.record(rec, tail.Header); err != nil {
			return err
		}
		if t.count > 0 && t.printed == t.count {
			return errCounted
		}
	}
	if time.Since(t.notedAt) >= leftOutEvery {
		t.noteLeftOut()
	}
	return nil
}

func (t *tailPrinter) record(rec api.SeenRecord, header []byte) (err error) {
	name := fmt.Sprintf("%s/%d@%d", terminal.Plain(rec.Topic), rec.Partition, rec.Offset)
	switch {
	case t.output.json:
		err = json.NewEncoder(t.out).Encode(rec)
	case rec.Outcome == api.OutcomeLeftOut:
		t.leftOut, t.whyLeftOut = t.leftOut+1, cmp.Or(rec.Reason, "when is false")
		return nil
	case rec.Outcome == api.OutcomeRefused:
		t.note("%s: refused: %s", name, rec.Reason)
		return nil
	case rec.Outcome == api.OutcomeWritten:
		if rec.Clipped {
			t.note("%s is large, and its row may be cut short here", name)
		}
		row := bytes.TrimSuffix(rec.Row, []byte("\n"))
		if !bytes.Equal(header, t.header) {
			t.header, row = header, slices.Concat(header, row)
		}
		_, err = fmt.Fprintf(t.out, "%s\n", row)
	default:
		_, err = fmt.Fprintf(t.out, "%s  %s  %s\n", timeText(new(time.UnixMilli(rec.Timestamp))), name, contentsText(rec))
	}
	t.printed++
	return err
}

func (t *tailPrinter) noteLeftOut() {
	if t.leftOut > 0 {
		t.note("%d left out: %s", t.leftOut, t.whyLeftOut)
		t.leftOut, t.notedAt = 0, time.Now()
	}
}

func (t *tailPrinter) note(format string, args ...any) {
	fmt.Fprintln(t.notes, "forebay: "+terminal.Plain(fmt.Sprintf(format, args...)))
}

// contentsText writes a record's key, headers and value on one line.
func contentsText(rec api.SeenRecord) string {
	var text []byte
	if rec.Key != nil {
		text = fmt.Appendf(text, "key=%s  ", readableText(rec.Key))
	}
	for _, h := range rec.Headers {
		text = fmt.Appendf(text, "[%s=%s]  ", readableText(h[0]), readableText(h[1]))
	}
	text = append(text, readableText(rec.Value)...)
	if rec.Clipped {
		text = fmt.Appendf(text, " … (%s in all)", bytesText(rec.Bytes))
	}
	return string(text)
}

// readableText leaves plain text as it is, and quotes all else as Go does.
func readableText(data []byte) string {
	text := string(data)
	switch {
	case data == nil:
		return "nil"
	case text == "" || text == "nil" || !utf8.Valid(data) || terminal.Plain(text) != text:
		return strconv.Quote(text)
	}
	return text
}
