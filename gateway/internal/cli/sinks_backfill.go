package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
)

func (p *program) sinkBackfillCommand() *cobra.Command {
	var f rewindFlags
	c := &cobra.Command{
		Use:   "backfill NAME... --from oldest|TIME",
		Short: "Redeliver records to one or more sinks directly from Kafka",
		Long: `Redelivers records to a sink directly from Kafka. A backfill works like a
rewind, but can reach records that are older than the log. The sink switches
back to the log once it has caught up. Other sinks are not interrupted.

With --apply, the command repairs or refills an SQL table without dropping it.
Correct the mapping in the configuration file first. The command then tests the
mapping, deletes the rows that will be redelivered, resumes the sink, and waits
until the rows have been rewritten. If records or rows would be lost, it fails
before changing anything. If it is interrupted, run it again. --apply also works
for an Iceberg upsert.

Without --apply, the command pauses the sink, and prints the offsets that will
be redelivered and the SQL statement that deletes their rows. Run that
statement, correct the mapping, and resume the sink. Until you resume it, you
can cancel the backfill with "forebay sinks rewind NAME --undo".

` + manyRewindsHelp + `

TIME is an RFC 3339 time, a date, or a duration before now such as 3d. It is
compared with the timestamps of the records.`,
		Example: `  # Check whether the last three days can be repaired
  forebay sinks backfill orders --from 3d --apply --dry-run

  # Refill a table with everything that Kafka still has
  forebay sinks backfill orders --from oldest --apply`,
		Args: sinkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if f.order.From == "" {
				return usageError{errors.New("--from is required: specify oldest or a time")}
			}
			if _, err := config.ParseBackfill(f.order.From, time.Now()); err != nil {
				return usageError{fmt.Errorf("--from: %w", err)}
			}
			return p.rewind(c, &f, args)
		},
	}
	f.register(p, c)
	c.Flags().StringVar(&f.order.From, "from", "", "`POSITION` in Kafka to start from: oldest or a time")
	c.Flags().BoolVar(&f.order.WithRefused, "with-refused", false, "also deliver parked records, which unparks them")
	return c
}
