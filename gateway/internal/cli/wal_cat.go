package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/base/setting"
	"forebay/internal/record"
)

func (p *program) walCatCommand() *cobra.Command {
	var (
		at     place
		what   selection
		raw    bool
		output textOutput
	)
	c := &cobra.Command{
		Use:   "cat",
		Short: "Print records from the log as JSON lines",
		Long: `Prints one JSON object for each record in the log, including the index of the
entry that contains it. Keys, values and headers are base64-encoded, and nil is
printed as null. With --raw, the command prints only the values, each followed
by a newline, and skips records whose value is nil. It changes nothing, and the
node can be running.

With --batch, --since or --until, it prints the records of whole batches, in the
order in which sinks receive them. (An individual sink receives only its own
topics, without the records that it refused.) A batch's dead letters and
redriven records come last, and their "for" field identifies the sink. The
batches must still be in the log; "forebay wal ls --batches" lists them.

--since and --until select batches by the time at which they were cut. They
accept a time such as 2026-01-31T12:00:00Z, a date, or a duration before now
such as 90m or 2d.

Without those flags, the command prints the blocks of records in the entries
from --from to --to. This includes blocks that the state machine rejected, whose
records appear again in a later entry.

--topic, --partition and --offset filter the records. --offset accepts a range
(A..B, A.. or ..B) or a single offset.

--lane all prints the lanes one after another, and adds a "lane" field to each
record.`,
		Example: `  # Print the records of one batch
  forebay wal cat -c forebay.toml --batch 0-42

  # Print one topic's values from the last hour, in all lanes
  forebay wal cat -c forebay.toml --lane all --since 1h --topic clicks --raw

  # Print a range of offsets from a backup
  forebay wal cat --data-dir backup --topic clicks --partition 0 --offset 100..200`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if raw && output.json {
				return usageError{errors.New("--raw and -o json cannot be used together, because --raw prints bare values")}
			}
			what.ranges = c.Flags().Changed("from") || c.Flags().Changed("to")
			what.OnePartition = c.Flags().Changed("partition")
			return p.walCat(c.Context(), &at, &what, raw)
		},
	}
	at.takesAll = true
	at.register(c)
	what.register(c)
	output.register(c) // without --raw, its text is JSON too
	c.Flags().BoolVar(&raw, "raw", false, "print only the values, each followed by a newline")
	return c
}

func (p *program) walCat(ctx context.Context, at *place, what *selection, raw bool) error {
	if at.all && (what.ranges || what.batch != "") {
		return usageError{errors.New("--from, --to and --batch cannot be used with --lane all, because each lane numbers its entries and batches separately")}
	}
	if err := what.parse(at.lane, time.Now()); err != nil {
		return err
	}
	out := bufio.NewWriterSize(p.out, 64<<10)
	err := at.each(p, func(lane *waltool.Lane, number *uint32) error {
		return lane.Records(ctx, &what.Selection, recordPrinter(out, raw, number))
	})
	return errors.Join(out.Flush(), err)
}

// recordPrinter prints each record as a line of JSON, or with raw only its value.
func recordPrinter(out io.Writer, raw bool, lane *uint32) waltool.RecordFunc {
	if raw {
		return func(_ uint64, _, _ string, r *record.Record) error {
			if r.Value == nil {
				return nil
			}
			if _, err := out.Write(r.Value); err != nil {
				return err
			}
			_, err := out.Write([]byte{'\n'})
			return err
		}
	}
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return func(index uint64, batch, sink string, r *record.Record) error {
		return encoder.Encode(struct {
			Lane  *uint32 `json:"lane,omitempty"`
			Index uint64  `json:"index"`
			Batch string  `json:"batch,omitempty"`
			For   string  `json:"for,omitempty"`
			api.Record
		}{lane, index, batch, sink, api.ShowRecord(*r)})
	}
}

// selection holds the flags of wal cat that choose records.
type selection struct {
	waltool.Selection
	ranges                      bool // --from or --to was given
	batch, since, until, offset string
}

func (s *selection) register(c *cobra.Command) {
	c.Flags().Uint64Var(&s.From, "from", 0, "index of the first `ENTRY` to print")
	c.Flags().Uint64Var(&s.To, "to", 0, "index of the last `ENTRY` to print (default: the end of the log)")
	c.Flags().StringVar(&s.batch, "batch", "", "print one batch or a range of batches: `ID` or ID..ID")
	c.Flags().StringVar(&s.since, "since", "", "print batches cut at or after this `TIME`")
	c.Flags().StringVar(&s.until, "until", "", "print batches cut before this `TIME`")
	c.Flags().StringVar(&s.Topic, "topic", "", "print only records of this `TOPIC`, which can be given as RECEIVER:TOPIC")
	c.Flags().Int32Var(&s.Partition, "partition", 0, "print only records of this `PARTITION`")
	c.Flags().StringVar(&s.offset, "offset", "", "print only records with offsets in this inclusive `RANGE`")
}

// parse fills the Selection from the flags.
func (s *selection) parse(lane uint32, now time.Time) error {
	s.MustBeKept = s.batch != ""
	s.ByBatch = s.MustBeKept || s.since != "" || s.until != ""
	if s.ByBatch && s.ranges {
		return usageError{errors.New("--from and --to select entries, and cannot be used with --batch, --since or --until, which select batches")}
	}
	s.FirstBatch, s.LastBatch, s.Since, s.Before = 0, math.MaxUint64, math.MinInt64, math.MaxInt64
	var err error
	if s.batch != "" {
		if s.FirstBatch, s.LastBatch, err = waltool.ParseBatchRange(s.batch, lane); err != nil {
			return offlineError(err)
		}
	}
	if s.since != "" {
		if s.Since, err = momentOf(s.since, now); err != nil {
			return err
		}
	}
	if s.until != "" {
		if s.Before, err = momentOf(s.until, now); err != nil {
			return err
		}
	}
	s.FirstOffset, s.LastOffset, err = offsetRange(s.offset)
	return err
}

// momentOf reads a time as Unix milliseconds. Beyond the usual forms, "0" is now, and a negative
// duration lies in the future.
func momentOf(text string, now time.Time) (int64, error) {
	if ago, err := time.ParseDuration(text); err == nil {
		return now.Add(-ago).UnixMilli(), nil
	}
	at, err := setting.ParseTime(text, now)
	if err != nil {
		return 0, usageError{err}
	}
	return at.UnixMilli(), nil
}

// offsetRange reads A..B, A.., ..B or A. An empty text means all offsets.
func offsetRange(text string) (first, last int64, err error) {
	first, last = 0, math.MaxInt64
	if text == "" {
		return first, last, nil
	}
	a, b, two := strings.Cut(text, "..")
	if !two {
		b = a
	}
	if a != "" {
		first, err = strconv.ParseInt(a, 10, 64)
	}
	if b != "" && err == nil {
		last, err = strconv.ParseInt(b, 10, 64)
	}
	if err != nil || first > last || a+b == "" {
		return 0, 0, usageError{fmt.Errorf("invalid offset range %q: expected A..B, A.., ..B or A", text)}
	}
	return first, last, nil
}
