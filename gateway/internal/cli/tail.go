package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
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
		Short: "Follow new records, or the rows that a sink would write",
		Long: `Prints the records of all lanes as they enter the log, from now until you press
Ctrl-C. With --sink, it prints the rows that the sink would write instead, and
reports on stderr the records that the sink would refuse or filter out.

On a terminal, keys and values in Avro, Protobuf and JSON Schema are decoded. Use
--raw to see their bytes, or --decode to decode them in a pipe or with -o json.

The command changes nothing, and a slow reader does not slow down the gateway.
If the log discards batches before the command has read them, a warning is
printed on stderr. If node.token is set, provide the token in FOREBAY_TOKEN or
with --config.`,
		Example: `  # Follow the records of one topic
  forebay tail --topic clicks

  # Search the decoded records of an Avro topic as they arrive
  forebay tail --topic orders --decode | grep PAID

  # Print the next 10 rows that a sink would write
  forebay tail --sink popularity -n 10`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("count") && printer.count < 1 {
				return usageError{fmt.Errorf("invalid --count %d: expected 1 or more", printer.count)}
			}
			if err := printer.form.check(); err != nil {
				return err
			}
			printsRecordsAsText := query.Sink == "" && !printer.output.json
			query.Decode = printer.form.decodes(printsRecordsAsText && terminal.IsTerminal(p.rawOut))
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
	printer.form.register(c)
	c.Flags().StringVar(&query.Topic, "topic", "", "show only this `TOPIC`, which can be given as RECEIVER:TOPIC")
	c.Flags().StringVar(&query.Sink, "sink", "", "print the rows that the sink with this `NAME` would write")
	c.Flags().IntVarP(&printer.count, "count", "n", 0, "exit after printing `N` records")
	return c
}

var errCounted = errors.New("reached the --count limit")

// leftOutEvery is the least time between two notes about records that a mapping leaves out.
const leftOutEvery = 5 * time.Second

// tailPrinter prints the answers of a tail.
type tailPrinter struct {
	out, notes io.Writer
	output     textOutput
	form       recordForm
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
		t.note("waiting for new records; press Ctrl-C to stop")
	}
	for _, warning := range tail.Warnings {
		if !slices.Contains(t.warnings, warning) {
			t.note("warning: %s", warning)
		}
	}
	t.warnings = tail.Warnings
	for _, m := range tail.Missed {
		t.note("warning: records may be missing from this output: the log discarded batches %s to %s before tail could read them",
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
	if err := t.form.verify(&rec.Record); err != nil {
		return err
	}
	name := fmt.Sprintf("%s/%d@%d", terminal.Plain(rec.Topic), rec.Partition, rec.Offset)
	switch {
	case t.output.json:
		err = json.NewEncoder(t.out).Encode(rec)
	case rec.Outcome == api.OutcomeLeftOut:
		t.leftOut, t.whyLeftOut = t.leftOut+1, cmp.Or(rec.Reason, "the mapping's when condition is false")
		return nil
	case rec.Outcome == api.OutcomeRefused:
		t.note("%s: refused: %s", name, rec.Reason)
		return nil
	case rec.Outcome == api.OutcomeWritten:
		if rec.Clipped {
			t.note("%s is large, so its row may be truncated in this output", name)
		}
		row := bytes.TrimSuffix(rec.Row, []byte("\n"))
		if !bytes.Equal(header, t.header) {
			t.header, row = header, slices.Concat(header, row)
		}
		_, err = fmt.Fprintf(t.out, "%s\n", row)
	default:
		_, err = fmt.Fprintf(t.out, "%s  %s  %s\n", display.Time(new(time.UnixMilli(rec.Timestamp))), name, contentsText(rec))
	}
	t.printed++
	return err
}

func (t *tailPrinter) noteLeftOut() {
	if t.leftOut > 0 {
		t.note("%d filtered out: %s", t.leftOut, t.whyLeftOut)
		t.leftOut, t.notedAt = 0, time.Now()
	}
}

func (t *tailPrinter) note(format string, args ...any) {
	fmt.Fprintln(t.notes, "forebay: "+terminal.Plain(fmt.Sprintf(format, args...)))
}
