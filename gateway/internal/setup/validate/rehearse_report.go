package validate

import (
	"fmt"
	"strings"

	"forebay/gateway/internal/setup/rehearsal"
	"forebay/internal/base/preflight"
	"forebay/internal/record"
)

const (
	rehearsalSubject = "rehearsal"
	// maxDifferenceLines bounds the differences of one sink that get a finding of their own.
	maxDifferenceLines = 20
)

func uncomparedStatus(strict bool) preflight.Status {
	if strict {
		return preflight.Warning
	}
	return preflight.Unchecked
}

// reveal prepares the texts for the operator, who may see records but no secrets.
func (r *Rehearsal) reveal(scrub func(string) string) {
	texts := []*string{&r.Problem}
	for _, all := range [][]rehearsal.Difference{r.Differences, r.Doubtful} {
		for i := range all {
			texts = append(texts, &all[i].Stored, &all[i].Sink, &all[i].Reason)
		}
	}
	for i := range r.Uncompared {
		texts = append(texts, &r.Uncompared[i].Reason)
	}
	for _, text := range texts {
		*text = scrub(strings.ReplaceAll(record.Reveal(*text), "\n", " "))
	}
}

// findings returns a summary, followed by the differences.
func (r *Rehearsal) findings(strict bool) []Finding {
	status, message := r.summary(strict)
	all := []Finding{{status, "sinks." + r.Sink, rehearsalSubject, message}}
	for _, d := range r.Differences[:min(len(r.Differences), maxDifferenceLines)] {
		all = append(all, Finding{status, "sinks." + r.Sink, rehearsalSubject, describe(d)})
	}
	return all
}

func (r *Rehearsal) summary(strict bool) (preflight.Status, string) {
	compared := "compared " + preflight.Count(r.Compared, "record") + " with the stored data"
	switch {
	case r.Problem != "":
		return uncomparedStatus(strict), "nothing was compared: " + r.Problem
	case r.IsEmpty:
		return uncomparedStatus(strict), "nothing was compared, because the destination has no data yet, or does not exist"
	case r.Compared == 0:
		return preflight.Warning, "nothing was compared" + r.remarks() + ". Compare some rows yourself, with `forebay mapping test --sink " + r.Sink + "`"
	case r.Differing == 0 && len(r.Doubtful) > 0:
		return preflight.Warning, compared + ", and found no certain difference" + r.remarks()
	case r.Differing == 0:
		return preflight.OK, compared + ", and found no difference" + r.remarks()
	}
	status := preflight.Warning
	if strict {
		status = preflight.Failed
	}
	message := fmt.Sprintf("DIFFERS: %s, and the sink would not store the same for %d of them%s. "+
		"Correct the sink's configuration before you switch, unless you intend the change", compared, r.Differing, r.remarks())
	if len(r.Differences) > maxDifferenceLines {
		message += fmt.Sprintf(". -o json lists all %d differences", len(r.Differences))
	}
	return status, message
}

// remarks says what was not compared.
func (r *Rehearsal) remarks() (text string) {
	for _, u := range r.Uncompared {
		text += fmt.Sprintf("; left out %s (%s)", preflight.Count(u.Records, "record"), u.Reason)
	}
	if len(r.Doubtful) > 0 && r.Differing == 0 {
		text += "; it seems that " + describe(r.Doubtful[0])
	}
	if len(r.Unfilled) > 0 {
		text += "; left out the stored values in " + preflight.List(r.Unfilled) + ", which the records do not have"
	}
	return text
}

func describe(d rehearsal.Difference) string {
	records, example := preflight.Count(d.Records, "record"), fmt.Sprintf("%s/%d offset %d", d.Topic, d.Partition, d.Offset)
	place, column := "the destination", fmt.Sprintf("field %q", d.Column)
	if d.Table != "" {
		place = fmt.Sprintf("%q", d.Table)
		column = fmt.Sprintf("column %q of %s", d.Column, place)
	}
	switch d.Kind {
	case rehearsal.Missing:
		return fmt.Sprintf("%s has nothing under the key that the sink would use for %s, such as %s: check how the sink forms its keys or IDs", place, records, example)
	case rehearsal.NotDeleted:
		return fmt.Sprintf("%s still has the rows that the sink would delete for %s, such as %s", place, records, example)
	case rehearsal.Refused:
		return fmt.Sprintf("the sink would refuse %s that the previous consumer has accepted, such as %s: %s", records, example, d.Reason)
	}
	return fmt.Sprintf("%s differs for %s. For %s, the destination has %s, but the sink would write %s", column, records, example, d.Stored, d.Sink)
}
