package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
)

// sinkHas is the flag --sink-has. The operator says which batches a sink has, if the log cannot
// tell: NAME=BATCH, once for each lane.
type sinkHas []string

func (s *sinkHas) register(c *cobra.Command) {
	c.Flags().StringSliceVar((*[]string)(s), "sink-has", nil, "record that a sink has received every batch up to and including this one, as `NAME=BATCH`")
}

// lanes returns the last batch that each sink has, by lane.
func (s sinkHas) lanes() (map[uint32]waltool.SinkHas, error) {
	lanes := map[uint32]waltool.SinkHas{}
	for _, text := range s {
		name, batch, _ := strings.Cut(text, "=")
		id, err := record.ParseBatchID(batch)
		if err != nil {
			return nil, usageError{fmt.Errorf("--sink-has %s: %w", text, err)}
		}
		if lanes[id.Lane] == nil {
			lanes[id.Lane] = waltool.SinkHas{}
		}
		lanes[id.Lane][name] = id.Seq
	}
	return lanes, nil
}
