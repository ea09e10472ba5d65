package api

import (
	"fmt"
	"slices"
	"strings"
)

// Risk is one reason for which a rewind or a backfill is refused, unless the operator accepts it.
type Risk string

// The risks. docs/reference/rewind.md describes them.
const (
	RiskRows     Risk = "rows"
	RiskFiltered Risk = "filtered"
	RiskValues   Risk = "values"
	RiskLinked   Risk = "linked"
	RiskOrder    Risk = "order"
	RiskOutdated Risk = "outdated"
	RiskRewrite  Risk = "rewrite"
	RiskEmpty    Risk = "empty"
	RiskRecords  Risk = "records"
	RiskExpiring Risk = "expiring"
)

// Risks is a set of risks, in the order of [AllRisks].
type Risks []Risk

// AllRisks returns every risk.
func AllRisks() Risks {
	return Risks{RiskRows, RiskFiltered, RiskValues, RiskLinked, RiskOrder, RiskOutdated, RiskRewrite, RiskEmpty, RiskRecords, RiskExpiring}
}

// With returns the union of the set and some risks.
func (r Risks) With(more ...Risk) Risks {
	return slices.DeleteFunc(AllRisks(), func(risk Risk) bool { return !slices.Contains(r, risk) && !slices.Contains(more, risk) })
}

// Validate fails for a word that is no risk.
func (r Risks) Validate() error {
	for _, risk := range r {
		if !slices.Contains(AllRisks(), risk) {
			return fmt.Errorf("unknown reason %q: the reasons are %v", risk, AllRisks())
		}
	}
	return nil
}

// String returns the list as --accept takes it.
func (r Risks) String() string {
	words := make([]string, len(r))
	for i, risk := range r {
		words[i] = string(risk)
	}
	return strings.Join(words, ",")
}

// Set adds the risks of one --accept flag.
func (r *Risks) Set(list string) error {
	var more Risks
	for word := range strings.SplitSeq(list, ",") {
		more = append(more, Risk(strings.TrimSpace(word)))
	}
	*r = r.With(more...)
	return more.Validate()
}

// Type names the flag's value in the help.
func (*Risks) Type() string { return "REASONS" }
