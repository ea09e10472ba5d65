package validate

import (
	"context"
	"errors"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/internal/base/preflight"
	"forebay/sinks"
)

// sinkCheck tries one sink. Its two checks run side by side, each on a sink value of its own.
type sinkCheck struct {
	file    *config.File
	name    string
	intakes intakes
	pools   *sinkbuild.Pools
}

// build gives a schema registry half of the time, and leaves the rest to the destination.
func (s sinkCheck) build(ctx context.Context) (*sinkbuild.Sink, error) {
	ctx, cancel := within(ctx, 0.5)
	defer cancel()
	return sinkbuild.Whole(ctx, s.file.Sinks[s.name])
}

func (s sinkCheck) checkDestination(ctx context.Context, report preflight.Report) {
	request := preflight.Request{Sink: s.name, Gateway: s.file.Node.Gateway, Topics: func() []string { return s.intakes.of(s.file, s.name).topics }}
	sink, err := s.build(ctx)
	if err != nil { // checkMapping reports why
		request.NoColumns = true
		sink, err = sinkbuild.Quiet(s.file, s.name)
	}
	if err != nil {
		report.About("destination").Fail(err)
		return
	}
	s.pools.Join(sink)
	if sink.Diagnostics.Checker == nil {
		s.checkForeign(ctx, sink, report)
		return
	}
	defer func() { _ = sink.Close() }() // it has written nothing
	sink.Delivery.SetOrigins(topicinfo.Finder{File: s.file, Sink: s.name, Lanes: 1, Kafka: topicinfo.KafkaReader}.Find)
	sink.Diagnostics.Checker.Preflight(ctx, request, report)
}

// checkForeign is for a kind of another module. Of its methods, only Claim promises to reach the
// destination without changing it.
func (s sinkCheck) checkForeign(ctx context.Context, sink *sinkbuild.Sink, report preflight.Report) {
	about, kind := report.About("destination %s", sink.Destination()), s.file.Sinks[s.name].Kind()
	if sink.Ownership.Claimant == nil {
		about.Uncheckedf("sink kind %s cannot check the destination without opening it", kind)
		return
	}
	if _, err := sink.Ownership.Claimant.Claim(ctx); err != nil && !errors.Is(err, sinks.ErrAbsent) {
		about.Fail(err)
		return
	}
	about.Uncheckedf("querying the destination's owner returned no error. Sink kind %s cannot check anything else without opening the destination", kind)
}
