package cli

import (
	"context"
	"strings"
	"sync"
	"testing"

	"forebay/sinks"
)

// shelf is an added kind that keeps one partition's values in memory. Like a kind of another module,
// it uses only the names of package sinks.
type shelf struct {
	values *sync.Map // of string, by offset
}

func (*shelf) Validate(sinks.Setup, sinks.Report)               {}
func (*shelf) Place() sinks.Place                               { return sinks.Place{Shared: true} }
func (*shelf) Check(context.Context, sinks.Env) (string, error) { return "shelf", nil }
func (s *shelf) New(sinks.Env) (sinks.Sink, error)              { return s, nil }
func (*shelf) Open(context.Context, sinks.Identity) error       { return nil }
func (*shelf) Close() error                                     { return nil }
func (*shelf) Destination() string                              { return "shelf" }
func (s *shelf) ReadBack(context.Context) (sinks.AuditReader, error) {
	return shelfReader{s.values}, nil
}

func (s *shelf) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	err := b.Read(ctx, func(rec *sinks.Record) error {
		s.values.Store(rec.Offset, string(rec.Value))
		return nil
	})
	if err != nil {
		return err
	}
	return settle(ctx, nil)
}

type shelfReader struct{ values *sync.Map }

func (shelfReader) Traits() sinks.AuditTraits { return sinks.AuditTraits{} }
func (shelfReader) Close()                    {}

func (shelfReader) digest(value string) uint64 {
	var d sinks.AuditDigest
	d.Bytes(0, []byte(value))
	return d.Take()
}

func (r shelfReader) Expect(_ context.Context, rec *sinks.Record, into *sinks.AuditExpected) error {
	*into = sinks.AuditExpected{Digests: []uint64{r.digest(string(rec.Value))}}
	return nil
}

func (r shelfReader) Scan(_ context.Context, _ sinks.AuditScope, each func(sinks.AuditRow) error) error {
	for offset, value := range r.values.Range {
		if err := each(sinks.AuditRow{Offset: offset.(int64), Digest: r.digest(value.(string))}); err != nil {
			return err
		}
	}
	return nil
}

func TestAnAddedKindIsAudited(t *testing.T) {
	t.Parallel()
	d, values := newHarness(t), new(sync.Map)
	d.extra = []sinks.Kind{{
		Name: "shelf", Guarantee: sinks.AtLeastOnce, Example: "[sinks.kept.shelf]\n",
		Defaults: func() sinks.Settings { return &shelf{values} },
	}}
	d.run(d.extra[0].Example)
	d.produce(0, "tea")
	d.awaitSinks("idle", 2, "kept")
	audit := "audit --sink kept -c " + d.path("forebay.toml")
	if out, errs, code := d.command(audit); code != exitOK || !strings.Contains(out, "equal") {
		t.Errorf("the audit ended with %d:\n%s%s", code, out, errs)
	}
	values.Store(int64(0), "coffee")
	if out, errs, code := d.command(audit); code == exitOK || !strings.Contains(out, "1 record with different values") {
		t.Errorf("the audit of a changed value ended with %d:\n%s%s", code, out, errs)
	}
}
