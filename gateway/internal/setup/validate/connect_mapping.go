package validate

import (
	"context"
	"fmt"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// checkMapping runs the newest records through the mapping and the sink's format.
func (s sinkCheck) checkMapping(ctx context.Context, report preflight.Report) {
	settings, about := s.file.Sinks[s.name], report.About("mapping")
	if settings.Mapping == nil {
		about = report.About("format")
	}
	sink, err := s.build(ctx)
	if err != nil {
		about.Failf("%v. Check mapping.schema and its registry", err)
		return
	}
	if s.file.LettersOnly(s.name) {
		if settings.Mapping != nil {
			about.Uncheckedf("the sink receives only dead letters, so there are no records to test the mapping with")
		}
		return
	}
	preview, judge, err := s.preview(ctx, sink)
	if err != nil {
		about.Fail(err)
		return
	}
	if preview.Close != nil {
		defer preview.Close()
	}
	sample := s.intakes.of(s.file, s.name)
	switch {
	case len(sample.records) > 0:
		s.reportTrial(try(ctx, preview, sample.records), judge, about)
	case len(sample.topics) == 0 && !sample.incomplete:
		report.About("topics").Warnf("none of the sink's topics is available from the receivers: check the sink's topics and receivers keys")
	case settings.Mapping == nil: // without a mapping, few will miss the line
	case !sample.fromKafka:
		about.Uncheckedf("the sink's records arrive over HTTP, so there are none to sample: test the mapping with `forebay mapping test --sink %s`", s.name)
	case sample.incomplete:
		about.Uncheckedf("not tested, because the sink's topics could not be read")
	default:
		about.Uncheckedf("the sink's topics have no records yet: test the mapping on sample records with `forebay mapping test --sink %s`", s.name)
	}
	reportMisreads(preview.Mapper, settings.Mapping, sample, about)
	if settings.Mapping != nil {
		unseen, _ := mapping.UnseenFields(ctx, *settings.Mapping, sample.records) // the trial has reported a registry's failure
		for _, warning := range unseen {
			about.Warnf("%s", warning)
		}
	}
}

// reportMisreads warns of what the tried records, or else the neighbouring topics, have revealed.
func reportMisreads(mapper sinks.Mapper, m *sinks.Mapping, tried sample, about preflight.Subject) {
	var notices []string
	if notifier, ok := mapper.(sinks.Notifier); ok {
		notices = notifier.Notices()
	}
	for _, notice := range notices {
		about.Warnf("%s", notice)
	}
	readsPlainJSON := m != nil && m.Fields == sinks.FieldsJSON && m.Unwrap == "" && !m.AcceptUndecoded
	if len(notices) == 0 && readsPlainJSON && tried.debezium != "" {
		about.Warnf(`%s. Replace mapping.fields with unwrap = "debezium-flat", or set mapping.acceptUndecoded = true if the stored values are correct`, tried.debezium)
	}
}

// preview prefers the real table. judge says who then takes the records, or is "".
func (s sinkCheck) preview(ctx context.Context, sink *sinkbuild.Sink) (_ sinks.Preview, judge string, _ error) {
	limited, cancel := within(ctx, 0.5)
	defer cancel()
	s.pools.Join(sink)
	if preview, ok := sink.ReadBack.PreviewStored(limited); ok {
		return preview, " (checked against the table's column types)", nil
	}
	if sink.Diagnostics.Previewer != nil {
		preview, err := sink.Diagnostics.Previewer.Preview(ctx)
		return preview, "", err
	}
	mapper, err := sinkbuild.WholeMapper(ctx, s.file.Sinks[s.name])
	line := func(dst []byte, _ *sinks.Row) ([]byte, error) { return dst, nil }
	return sinks.Preview{Mapper: mapper, Line: line, Rows: new(sinks.Rows)}, " (the sink's own rules were not checked)", err
}

// trial counts the outcomes of some records.
type trial struct {
	taken, leftOut, refused int
	// first describes the first refusal. held is why the sink would wait, or nil.
	first string
	held  error
}

// try stops early if the time ends.
func try(ctx context.Context, preview sinks.Preview, records []record.Record) (t trial) {
	for _, rec := range records {
		_, rows, refused, held := preview.Append(ctx, nil, &rec)
		switch {
		case held != nil:
			t.held = held
			return t
		case refused != nil:
			if t.refused == 0 {
				t.first = fmt.Sprintf("%s/%d offset %d: %v", rec.Topic, rec.Partition, rec.Offset, refused)
			}
			t.refused++
		case rows == 0:
			t.leftOut++
		default:
			t.taken++
		}
		if ctx.Err() != nil {
			break
		}
	}
	return t
}

func (s sinkCheck) reportTrial(t trial, judge string, about preflight.Subject) {
	settings := s.file.Sinks[s.name]
	tried := "the newest " + preflight.Count(t.taken+t.leftOut+t.refused, "record")
	cure := fmt.Sprintf("Fix the sink's configuration, and test it with `forebay mapping test --sink %s`", s.name)
	switch {
	case t.held != nil:
		about.Fail(t.held)
	case t.refused > 0 && t.taken == 0:
		about.Failf("refuses %d of %s; the first is %s. %s", t.refused, tried, t.first, cure)
	case t.refused > 0 && settings.Refused == "block":
		about.Failf(`refuses %d of %s, which would block the sink; the first is %s. %s, or set refused = "park"`, t.refused, tried, t.first, cure)
	case t.refused > 0:
		about.Warnf("refuses %d of %s; the first is %s. %s", t.refused, tried, t.first, cure)
	case t.taken == 0:
		about.Warnf("skips all of %s: %s", tried, sinkbuild.WhyLeftOut(settings.Mapping))
	case t.leftOut > 0:
		about.OKf("accepts %d of %s and skips the rest%s", t.taken, tried, judge)
	default:
		about.OKf("accepts %s%s", tried, judge)
	}
}
