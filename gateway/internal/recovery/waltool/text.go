package waltool

import (
	"fmt"
	"strings"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// ParseBatchRange parses the name of a batch of this lane, or two names with ".." between them.
func ParseBatchRange(text string, lane uint32) (from, to uint64, err error) {
	a, b, two := strings.Cut(text, "..")
	if !two {
		b = a
	}
	first, err := record.ParseBatchID(a)
	if err != nil {
		return 0, 0, UsageError{err}
	}
	last, err := record.ParseBatchID(b)
	if err != nil {
		return 0, 0, UsageError{err}
	}
	if first.Lane != lane || last.Lane != lane {
		return 0, 0, UsageError{fmt.Errorf("batch %s is not in lane %d: select its lane with --lane", text, lane)}
	}
	if last.Seq < first.Seq {
		return 0, 0, UsageError{fmt.Errorf("the batch range %s ends before it starts", text)}
	}
	return first.Seq, last.Seq, nil
}

// RunText formats a range of entries or offsets: "7", "7–9".
func RunText[T int64 | uint64](first, last T) string {
	if first == last {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d–%d", first, last)
}

// EntriesText names one entry or a range: "entry 7", "entries 7–9".
func EntriesText(first, last uint64) string {
	if first == last {
		return fmt.Sprintf("entry %d", first)
	}
	return "entries " + RunText(first, last)
}

// BatchesText names one batch or a range.
func BatchesText(first, last string) string {
	if first == last {
		return "batch " + first
	}
	return "batches " + first + " to " + last
}

func batchID(id state.Form, seq uint64) string {
	return record.BatchID{Lane: id.Lane, Seq: seq}.String()
}

// shortID is batchID for a message.
func shortID(id state.Form, seq uint64) string {
	return record.ShortBatch(record.BatchID{Lane: id.Lane, Seq: seq})
}

func keptText(st *state.State) string {
	if st.FirstSeq() > st.LastSeq() {
		return fmt.Sprintf("the log contains no batches, and the last batch was %d", st.LastSeq())
	}
	return fmt.Sprintf("the log contains batches %s", RunText(st.FirstSeq(), st.LastSeq()))
}
