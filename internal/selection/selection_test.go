package selection_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/internal/selection"
)

// batch is a log with one batch, whose letters are for the sink "s".
type batch struct{ records, letters []record.Record }

func (b batch) ReadBatch(_ context.Context, _ uint64, want func(string) bool, fn func(*record.Record) error) error {
	for _, rec := range b.records {
		if want != nil && !want(rec.Topic) {
			continue
		}
		if err := fn(&rec); err != nil {
			return err
		}
	}
	return nil
}

func (b batch) ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error {
	if sink != "s" {
		return nil
	}
	return batch{records: b.letters}.ReadBatch(ctx, seq, nil, fn)
}

func adoptedBelow(offset int64) func(uint64) func(*record.Record) bool {
	return func(uint64) func(*record.Record) bool {
		return func(rec *record.Record) bool { return rec.Offset < offset }
	}
}

func describe(item selection.Item) string {
	return fmt.Sprintf("%d %s@%d letter=%t refused=%t", item.Index, item.Topic, item.Offset, item.Letter, item.Refused)
}

func TestReadAndPassGiveTheSameItems(t *testing.T) {
	log := batch{
		records: []record.Record{{Topic: "a", Offset: 4}, {Topic: "b", Offset: 9}, {Topic: "a", Offset: 5}, {Topic: "a", Offset: 6}},
		letters: []record.Record{{Topic: "b", Offset: 1}, {Topic: "b", Offset: 2}},
	}
	rules := selection.Rules{Sink: "s", Routes: selection.NewRoutes(nil, []string{"a"}), Adopted: adoptedBelow(5)}
	selected := rules.At(1).WithRefusals(func(id record.RecordID) bool { return id.Offset == 5 || id.Offset == 2 })
	want := []string{
		"0 a@5 letter=false refused=true",
		"1 a@6 letter=false refused=false",
		"2 b@1 letter=true refused=false",
		"3 b@2 letter=true refused=true",
	}

	var read []string
	err := selected.Read(t.Context(), log, func(item selection.Item) error {
		read = append(read, describe(item))
		return nil
	})
	if diff := cmp.Diff(want, read); err != nil || diff != "" {
		t.Errorf("Read: %v\n%s", err, diff)
	}

	var passed []string
	var verdicts []selection.Verdict
	pass := selected.Begin()
	for _, rec := range log.records {
		item, verdict := pass.Record(&rec)
		verdicts = append(verdicts, verdict)
		if verdict == selection.Included {
			passed = append(passed, describe(item))
		}
	}
	for _, rec := range log.letters {
		passed = append(passed, describe(pass.Letter(&rec)))
	}
	if diff := cmp.Diff(want, passed); diff != "" {
		t.Errorf("Pass:\n%s", diff)
	}
	wantVerdicts := []selection.Verdict{selection.Adopted, selection.OtherTopic, selection.Included, selection.Included}
	if diff := cmp.Diff(wantVerdicts, verdicts); diff != "" {
		t.Errorf("verdicts:\n%s", diff)
	}
}

func TestRecordedRoutesOverrideTheConfiguration(t *testing.T) {
	recorded := []selection.Route{{From: 5, Topics: []string{"a"}}, {From: 8}, {From: 9, Topics: []string{"b"}}}
	rules := selection.Rules{Routes: selection.NewRoutes(recorded, []string{"c"})}
	for seq, want := range map[uint64]string{1: "a", 7: "a", 8: "abc", 9: "b", 100: "b"} {
		selected := rules.At(seq)
		got := ""
		for _, topic := range []string{"a", "b", "c"} {
			if selected.HasTopic(topic) {
				got += topic
			}
		}
		if got != want || selected.Whole() != (want == "abc") {
			t.Errorf("batch %d has the topics %q, want %q; whole: %t", seq, got, want, selected.Whole())
		}
	}
}

func TestRanges(t *testing.T) {
	rules := selection.Rules{Routes: selection.NewRoutes(nil, []string{"a"}), Adopted: adoptedBelow(100)}
	selected := rules.At(1)
	got := selected.Ranges([]record.Range{
		{Topic: "b", First: 100, Last: 200},
		{Topic: "a", Partition: 0, First: 0, Last: 99},
		{Topic: "a", Partition: 1, First: 7, Last: 100},
		{Topic: "a", Partition: 2, First: 100, Last: 1 << 40},
		{Topic: "a", Partition: 3, First: 3, Last: 1 << 40},
		// The offsets of these two partitions went back within the batch.
		{Topic: "a", Partition: 4, First: 150, Last: 120},
		{Topic: "a", Partition: 5, First: 50, Last: 20},
	})
	want := []record.Range{
		{Topic: "a", Partition: 1, First: 100, Last: 100},
		{Topic: "a", Partition: 2, First: 100, Last: 1 << 40},
		{Topic: "a", Partition: 3, First: 100, Last: 1 << 40},
		{Topic: "a", Partition: 4, First: 150, Last: 120},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
