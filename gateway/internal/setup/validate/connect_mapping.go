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
			about.Uncheckedf("the sink gets only dead letters, so there is no record to try")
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
		report.About("topics").Warnf("the receivers find none of the sink's topics: correct its keys topics and receivers")
	case settings.Mapping == nil: // without a mapping, few will miss the line
	case !sample.fromKafka:
		about.Uncheckedf("its records are posted: try some with `forebay mapping test --sink %s`", s.name)
	case sample.incomplete:
		about.Uncheckedf("not tried, because its topics could not be read")
	default:
		about.Uncheckedf("its topics have no records yet: try some with `forebay mapping test --sink %s`", s.name)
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
		about.Warnf(`%s. Replace mapping.fields with unwrap = "debezium-flat", or set mapping.acceptUndecoded = true if the stored values are right`, tried.debezium)
	}
}

// preview prefers the real table. judge says who then takes the records, or is "".
func (s sinkCheck) preview(ctx context.Context, sink *sinkbuild.Sink) (_ sinks.Preview, judge string, _ error) {
	limited, cancel := within(ctx, 0.5)
	defer cancel()
	if preview, ok := sink.ReadBack.PreviewStored(limited); ok {
		return preview, ", with the types of the table", nil
	}
	if sink.Diagnostics.Previewer != nil {
		preview, err := sink.Diagnostics.Previewer.Preview(ctx)
		return preview, "", err
	}
	mapper, err := sinkbuild.WholeMapper(ctx, s.file.Sinks[s.name])
	line := func(dst []byte, _ *sinks.Row) ([]byte, error) { return dst, nil }
	return sinks.Preview{Mapper: mapper, Line: line, Rows: new(sinks.Rows)}, ", without the sink's own rules", err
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
	cure := fmt.Sprintf("Correct the sink, and try it with `forebay mapping test --sink %s`", s.name)
	switch {
	case t.held != nil:
		about.Fail(t.held)
	case t.refused > 0 && t.taken == 0:
		about.Failf("refuses %d of %s, first %s. %s", t.refused, tried, t.first, cure)
	case t.refused > 0 && settings.Refused == "block":
		about.Failf("refuses %d of %s, and the sink would stop there, first %s. %s; or set refused = \"park\"", t.refused, tried, t.first, cure)
	case t.refused > 0:
		about.Warnf("refuses %d of %s, first %s. %s", t.refused, tried, t.first, cure)
	case t.taken == 0:
		about.Warnf("leaves out all of %s: %s", tried, sinkbuild.WhyLeftOut(settings.Mapping))
	case t.leftOut > 0:
		about.OKf("takes %d of %s%s, and leaves out the others", t.taken, tried, judge)
	default:
		about.OKf("takes %s%s", tried, judge)
	}
}
