package node

import (
	"fmt"
	"time"

	"forebay/internal/config"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/state"
)

// intake is what a lane's leader takes in from Kafka during one term.
type intake struct {
	*receiver.Receiver
}

// newIntake builds the receivers of a term. It does not connect.
func (h *localLane) newIntake(identity state.Form, t *replicate.Term) (*intake, error) {
	settings, err := h.receiverConfig(identity.Lane, identity.Lanes)
	if err != nil {
		return nil, err
	}
	settings.LogID, settings.Formed = identity.LogID.String(), time.UnixMilli(identity.At)
	settings.Throttle = &h.throttle
	r, err := receiver.New(settings, t)
	if err != nil {
		return nil, fmt.Errorf("building the receiver: %w", err)
	}
	return &intake{r}, nil
}

// setLimits applies the rate limits of a configuration to the running receivers.
func (in *intake) setLimits(c *config.File) {
	in.SetLimits(receiver.Limits{
		Records: float64(c.Receiver.MaxRate), Bytes: float64(c.Receiver.MaxBytesRate),
		PerPartition: float64(c.Receiver.Kafka.MaxRatePerPartition),
	})
}
