package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/state"
)

// intake is what a lane's leader takes in from Kafka during one term. It may have no receiver.
type intake struct {
	sources []*source
	lanes   uint32
	// beginning is held while a receiver records first offsets or moves one back, so that each
	// sees what the others have recorded.
	beginning sync.Mutex
	// narrowed says that it reads fewer topics than are configured, until all sinks have changed.
	narrowed bool
	// waits says why some of the configured topics are not read yet. It is nil if all are.
	waits atomic.Pointer[string]
}

// source is the receiver of one Kafka cluster, with the settings that it was built from.
type source struct {
	selection
	*receiver.Receiver
	log *sourceLog
}

// newIntake builds the receivers that a term begins with. It does not connect. While a sink that a
// reload has added lacks its cursor, the topics that came with or after that reload wait for it.
func (local *localLane) newIntake(identity state.Form, t *replicate.Term) (*intake, error) {
	l, _ := local.view()
	s, chosen, narrowed := local.currentSetup(), selectionsOf(local.current()), false
	for _, name := range s.destinations.Unclaimed(l) {
		if before := s.addedTo[name]; reload.Compare(before, s.Snapshot).Topics {
			chosen, _ = commonTopics(selectionsOf(before.File), chosen, l)
			narrowed = true
		}
	}
	in, err := local.newIntakeOf(chosen, identity, t)
	if err != nil {
		return nil, err
	}
	in.narrowed = narrowed
	return in, nil
}

func (local *localLane) newIntakeOf(all []selection, identity state.Form, t *replicate.Term) (*intake, error) {
	in := &intake{lanes: identity.Lanes}
	for _, chosen := range all {
		from := chosen.Source
		settings, err := local.receiverConfig(from, identity.Lane, identity.Lanes)
		if err != nil {
			return nil, err
		}
		if matches := settings.Pattern; matches != nil && chosen.within != nil {
			settings.Pattern = func(topic string) bool { return matches(topic) && chosen.within(topic) }
		}
		settings.LogID, settings.Formed = identity.LogID.String(), time.UnixMilli(identity.At)
		settings.Throttle = &local.throttle
		settings.MemoryBytes /= int64(len(all))
		local.nameReceiver(from, &settings)
		log := &sourceLog{Term: t, from: from, in: in, upgraded: local.upgraded}
		r, err := receiver.New(settings, log)
		if err != nil {
			return nil, fmt.Errorf("building the receiver of [%s]: %w", from.Key("kafka"), err)
		}
		in.sources = append(in.sources, &source{chosen, r, log})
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
		err := <-ended
		if first == nil {
			first = err
		}
	}
	return first
}

// Commit returns when Kafka has every receiver's offsets and safe offsets of this moment.
func (in *intake) Commit(ctx context.Context) error {
	var errs []error
	for _, s := range in.sources {
		errs = append(errs, s.Commit(ctx))
	}
	return errors.Join(errs...)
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

// readerOf returns the receiver of a topic as an operator names it, and Kafka's name of the topic.
// A name without a prefix is of the default receiver, or of the only one.
func (in *intake) readerOf(named string) (*source, string, error) {
	prefix, topic := record.SplitTopic(named)
	s := in.named(record.ReceiverOf(named))
	if s == nil && prefix == "" && len(in.sources) == 1 {
		s = in.sources[0]
	}
	if s != nil {
		return s, topic, nil
	}
	if len(in.sources) == 0 {
		return nil, "", forward.Refuse(api.ErrNotFound, "no receiver reads Kafka")
	}
	var names []string
	for _, s := range in.sources {
		names = append(names, record.LogTopic(s.Prefix(), topic))
	}
	return nil, "", forward.Refuse(api.ErrNotFound, "%s names no receiver that reads Kafka: write %s", named, strings.Join(names, " or "))
}

// status is the receiver's status, with the log's names of its topics.
func (s *source) status() receiver.Status {
	status := s.Status()
	for i := range status.Partitions {
		p := &status.Partitions[i]
		p.Topic = record.LogTopic(s.Prefix(), p.Topic)
	}
	return status
}

// Status is that of all receivers together. Joined is true if all have joined.
func (in *intake) Status() receiver.Status {
	all, _ := in.receiverStatuses()
	all.Problem = withWait(all.Problem, in.waits.Load())
	return all
}

// withWait adds the reason why topics wait, if any do, to the receivers' problem.
func withWait(problem string, waits *string) string {
	switch {
	case waits == nil:
		return problem
	case problem == "":
		return *waits
	}
	return problem + "; " + *waits
}

// showWait reports that topics wait for the sinks, and why, as the intake's problem.
func (in *intake) showWait(reasons []string) {
	const narrowed = "the intake is narrowed to the topics that it also read before the reload, until all sinks have changed: "
	in.waits.Store(new(narrowed + strings.Join(reasons, "; ")))
}

// receiverStatuses returns the status of all of in.sources together, and that of each.
func (in *intake) receiverStatuses() (all receiver.Status, each []receiver.Status) {
	all.Joined = true
	var problems []string
	for _, s := range in.sources {
		one := s.status()
		each = append(each, one)
		all.Joined = all.Joined && one.Joined
		all.RecordsPerSecond += one.RecordsPerSecond
		all.BytesPerSecond += one.BytesPerSecond
		all.HeldBy = cmp.Or(all.HeldBy, one.HeldBy)
		all.Partitions = append(all.Partitions, one.Partitions...)
		if one.Problem != "" {
			problems = append(problems, "receiver "+s.Name+": "+one.Problem)
		}
	}
	if len(each) == 1 {
		return each[0], each
	}
	all.Problem, all.Share = strings.Join(problems, "; "), in.ShareOf(nil)
	slices.SortStableFunc(all.Partitions, func(a, b receiver.PartitionStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	return all, each
}

// ShareOf returns the lane's share of the partitions that a sink's selectors choose. It is never
// 0: a lane without such a partition gets an equal share, because it may hold records anyway.
func (in *intake) ShareOf(selectors []string) float64 {
	want := record.SelectTopics(selectors)
	var own, all int
	for _, s := range in.sources {
		o, a := s.CountPartitions(want)
		own, all = own+o, all+a
	}
	if own == 0 {
		return 1 / float64(in.lanes)
	}
	return float64(own) / float64(all)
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
