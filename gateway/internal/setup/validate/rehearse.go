package validate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/setup/rehearsal"
	"forebay/gateway/internal/setup/topicsample"
	"forebay/internal/base/preflight"
	"forebay/internal/readback"
	"forebay/internal/record"
)

const (
	// strictTimeout bounds all rehearsals under [RehearsalOptions.Strict], and sinkTimeout each of them.
	strictTimeout, sinkTimeout = 2 * time.Minute, 30 * time.Second
	// rehearsedAtOnce bounds the memory of the rehearsals, and their connections.
	rehearsedAtOnce = 4
)

// RehearsalOptions configure [Rehearse].
type RehearsalOptions struct {
	// Strict makes a difference a failure, and a sink that could not be compared a warning. It also gives
	// the rehearsals time of their own.
	Strict bool
	// Began is when [Connect] was called. Unless Strict is set, both share [ConnectTimeout].
	Began time.Time
}

// Rehearsal is the result for one sink.
type Rehearsal struct {
	Sink string `json:"sink"`
	rehearsal.Result
	// Problem says why no record was examined.
	Problem string `json:"problem,omitempty"`
}

// Rehearse compares each sink with the consumer whose offsets the gateway would take over. plan comes from
// [Connect]. It changes nothing, and does no I/O for a sink whose offsets are a gateway's own.
func Rehearse(ctx context.Context, f *config.File, plan preflight.Plan, o RehearsalOptions) ([]Finding, []Rehearsal) {
	limit, timedOut := time.Until(o.Began.Add(ConnectTimeout)), "the time ran out; --fail-on-difference allows more time"
	if o.Strict {
		limit, timedOut = strictTimeout, "the time ran out; check fewer sinks at once"
	}
	all := newChecks(ctx, limit)
	pools := new(sinkbuild.Pools)
	pools.SetLimits(&f.Config)
	defer pools.Close()
	r := &rehearser{file: f, pools: pools, turns: make(chan struct{}, rehearsedAtOnce), results: map[string]Rehearsal{}}
	offsets := inheritances(f, plan)
	for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		if inherited := inheritedBy(f, name, offsets); len(inherited) > 0 {
			r.set(Rehearsal{Sink: name, Problem: timedOut})
			all.start("sinks."+name, "", func(ctx context.Context, _ preflight.Report) { r.run(ctx, name, inherited) })
		}
	}
	scrub := config.Scrubber(f)
	all.wait(scrub)
	findings, rehearsals := uninherited(f, plan, o.Strict), r.sorted()
	for i := range rehearsals {
		rehearsals[i].reveal(scrub)
		findings = append(findings, rehearsals[i].findings(o.Strict)...)
	}
	return findings, rehearsals
}

// inheritance has the offsets that a receiver would take over from another consumer.
type inheritance struct {
	from     config.Source
	boundary topicsample.Boundary
}

func isForeign(s preflight.PartitionStart) bool {
	return s.Reason == preflight.FromCommitted && !preflight.IsOwn(s)
}

// inheritances returns, for each receiver, the offsets that another consumer has committed. A receiver has
// none once a gateway has consumed with it.
func inheritances(f *config.File, plan preflight.Plan) (all []inheritance) {
	for _, receiver := range plan.Receivers {
		boundary := topicsample.Boundary{}
		for _, s := range receiver.Partitions {
			if boundary[s.Topic] == nil {
				boundary[s.Topic] = map[int32]int64{}
			}
			if isForeign(s) {
				boundary[s.Topic][s.Partition] = s.Offset
			}
		}
		if slices.ContainsFunc(receiver.Partitions, isForeign) && !slices.ContainsFunc(receiver.Partitions, preflight.IsOwn) {
			all = append(all, inheritance{sourceNamed(f, receiver.Name), boundary})
		}
	}
	return all
}

// inheritedBy returns the part of all inheritances that a sink gets.
func inheritedBy(f *config.File, sink string, all []inheritance) (own []inheritance) {
	if len(all) == 0 {
		return nil
	}
	gets := f.SinkGets(sink)
	for _, part := range all {
		part.boundary = maps.Clone(part.boundary)
		maps.DeleteFunc(part.boundary, func(topic string, _ map[int32]int64) bool { return !gets(record.LogTopic(part.from.Prefix(), topic)) })
		if len(part.boundary) > 0 {
			own = append(own, part)
		}
	}
	return own
}

func sourceNamed(f *config.File, name string) config.Source {
	sources := f.KafkaSources()
	return sources[slices.IndexFunc(sources, func(s config.Source) bool { return s.Name == name })]
}

// uninherited says for which receivers there is nothing to rehearse. It mentions a gateway's own offsets only
// if strict is true, because they are the rule after the first start.
func uninherited(f *config.File, plan preflight.Plan, strict bool) (findings []Finding) {
	for _, receiver := range plan.Receivers {
		finding := Finding{Status: uncomparedStatus(strict), Key: sourceNamed(f, receiver.Name).Key("kafka"), Subject: rehearsalSubject}
		switch isOwn := slices.ContainsFunc(receiver.Partitions, preflight.IsOwn); {
		case isOwn && strict:
			finding.Message = "nothing was compared, because Forebay has already consumed these topics: verify its rows with `forebay audit`"
		case !isOwn && !slices.ContainsFunc(receiver.Partitions, isForeign):
			finding.Message = fmt.Sprintf("nothing was compared with stored data, because group %q has no committed offsets", receiver.Group)
		default:
			continue
		}
		findings = append(findings, finding)
	}
	for _, from := range f.KafkaSources() {
		isPlanned := slices.ContainsFunc(plan.Receivers, func(r preflight.ReceiverPlan) bool { return r.Name == from.Name })
		if strict && !isPlanned {
			findings = append(findings, Finding{preflight.Warning, from.Key("kafka"), rehearsalSubject, "nothing was compared, because the group's offsets could not be read"})
		}
	}
	return findings
}

// rehearser runs the rehearsals side by side.
type rehearser struct {
	file  *config.File
	pools *sinkbuild.Pools
	turns chan struct{}

	mu      sync.Mutex
	results map[string]Rehearsal
}

func (r *rehearser) set(result Rehearsal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[result.Sink] = result
}

func (r *rehearser) sorted() []Rehearsal {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := []Rehearsal{}
	for _, name := range slices.Sorted(maps.Keys(r.results)) {
		all = append(all, r.results[name])
	}
	return all
}

func (r *rehearser) run(all context.Context, name string, inherited []inheritance) {
	select {
	case r.turns <- struct{}{}:
		defer func() { <-r.turns }()
	case <-all.Done():
		return
	}
	ctx, cancel := context.WithTimeout(all, sinkTimeout)
	defer cancel()
	switch result, err := r.compare(ctx, name, inherited); {
	case err == nil:
		r.set(Rehearsal{Sink: name, Result: result})
	case all.Err() == nil:
		r.set(Rehearsal{Sink: name, Problem: err.Error()})
	}
}

func (r *rehearser) compare(ctx context.Context, name string, inherited []inheritance) (none rehearsal.Result, _ error) {
	settings := r.file.Sinks[name]
	sink, err := sinkbuild.Whole(ctx, settings)
	if err != nil {
		return none, err
	}
	errKind := fmt.Errorf("the rehearsal cannot read a sink of kind %s", settings.Kind())
	if sink.ReadBack.Rows == nil {
		return none, errKind
	}
	r.pools.Join(sink)
	defer func() { _ = sink.Close() }() // it has written nothing
	reader, err := sink.ReadBack.Rows.ReadBack(readback.ForViewing(ctx))
	if err != nil {
		return none, err
	}
	defer reader.Close()
	in := rehearsal.Input{Viewer: readback.AbilitiesOf(reader).Viewer, Mapping: settings.Mapping, Tolerates: settings.Refused != "block"}
	if in.Viewer == nil {
		return none, errKind
	}
	for _, part := range inherited {
		limits := topicsample.Limits{Records: min(maxSampled, max(1, sampledInAll/len(part.boundary)))}
		records, err := topicsample.Before(ctx, part.from, part.boundary, limits)
		if err != nil {
			return none, fmt.Errorf("reading the records from Kafka: %w", err)
		}
		in.Records = append(in.Records, records...)
	}
	if len(in.Records) == 0 {
		return none, errors.New("the sink's topics have no committed offsets, or no records before them")
	}
	in.Later = func(ctx context.Context, each func(*record.Record) error) (err error) {
		for i := 0; i < len(inherited) && err == nil; i++ {
			err = topicsample.After(ctx, inherited[i].from, inherited[i].boundary, each)
		}
		return err
	}
	return rehearsal.Run(ctx, in)
}
