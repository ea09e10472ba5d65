package node

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/config"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/state"
)

// intake is what a lane's leader takes in from Kafka during one term. It may have no receiver.
type intake struct {
	sources []*source
	lanes   uint32
}

// source is the receiver of one Kafka cluster, with the settings that it was built from.
type source struct {
	config.Source
	*receiver.Receiver
}

// newIntake builds the receivers of a term. It does not connect.
func (h *localLane) newIntake(identity state.Form, t *replicate.Term) (*intake, error) {
	in := &intake{lanes: identity.Lanes}
	for _, from := range h.current().KafkaSources() {
		settings, err := h.receiverConfig(from, identity.Lane, identity.Lanes)
		if err != nil {
			return nil, err
		}
		settings.LogID, settings.Formed = identity.LogID.String(), time.UnixMilli(identity.At)
		settings.Throttle = &h.throttle
		r, err := receiver.New(settings, t)
		if err != nil {
			return nil, fmt.Errorf("building the receiver: %w", err)
		}
		in.sources = append(in.sources, &source{from, r})
	}
	return in, nil
}

// Run runs all receivers until ctx ends or the lead is lost. A receiver outlasts trouble with its
// Kafka, so it never ends the others for that.
func (in *intake) Run(ctx context.Context) error {
	running, end := context.WithCancel(ctx)
	defer end()
	ended := make(chan error, len(in.sources))
	for _, s := range in.sources {
		go func() {
			ended <- s.Run(running)
			end()
		}()
	}
	<-running.Done()
	var first error
	for range in.sources {
		if err := <-ended; first == nil {
			first = err
		}
	}
	return first
}

// named returns the receiver with this name, or nil.
func (in *intake) named(name string) *source {
	for _, s := range in.sources {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// Status is that of all receivers together.
func (in *intake) Status() receiver.Status {
	if len(in.sources) == 0 {
		return receiver.Status{Joined: true}
	}
	return in.sources[0].Status()
}

// ShareOf returns the lane's share of the partitions of some topics.
func (in *intake) ShareOf(topics []string) float64 {
	if len(in.sources) == 0 {
		return 1 / float64(in.lanes)
	}
	return in.sources[0].ShareOf(topics)
}

// setLimits applies the rate limits of a configuration to the running receivers.
func (in *intake) setLimits(c *config.File) {
	for _, from := range c.KafkaSources() {
		if s := in.named(from.Name); s != nil {
			s.SetLimits(receiver.Limits{
				Records: float64(from.MaxRate), Bytes: float64(from.MaxBytesRate),
				PerPartition: float64(from.Kafka.MaxRatePerPartition),
			})
		}
	}
}
