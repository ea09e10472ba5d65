package hazard

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks/internal/replica"
	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

var errOwnersUnknown = errors.New("cannot determine which tables belong to other sinks")

// pattern matches the names that a table setting can produce.
type pattern struct {
	*regexp.Regexp
	// literals is the length of the text outside the expressions.
	literals int
}

func (in Inspector) compile(setting string) pattern {
	texts, _, err := tablename.Split(setting)
	if err != nil {
		texts = []string{setting}
	}
	literals := len(strings.Join(texts, ""))
	for i := range texts {
		texts[i] = regexp.QuoteMeta(strings.ToValidUTF8(texts[i], "?"))
	}
	flags := "(?s)"
	if !in.layout.Traits.Server {
		flags = "(?si)"
	}
	return pattern{regexp.MustCompile(flags + "^" + strings.Join(texts, "(.+)") + "$"), literals}
}

// hasTopic reports whether a table that the pattern matches is named after one of the topics.
func (p pattern) hasTopic(name string, topics []string) bool {
	parts := p.FindStringSubmatch(name)
	last := "." + strings.ToLower(parts[len(parts)-1])
	return slices.ContainsFunc(topics, func(topic string) bool { return strings.HasSuffix("."+strings.ToLower(topic), last) })
}

// candidates lists the existing tables that the sink's pattern can name, or else its only table. It
// omits the tables of other sinks, including those that another sink's pattern describes more exactly.
func (in Inspector) candidates(ctx context.Context, tx sqlmodel.Querier, gateway, sink string) ([]string, error) {
	if in.layout.Pattern == nil {
		return []string{in.layout.Target.Table}, nil
	}
	names, err := catalogOf(tx).Names(ctx)
	if err != nil {
		return nil, err
	}
	targets, claimed, err := ledger.NewStore(in.layout).OthersTables(ctx, tx, gateway, sink)
	if sqlmodel.IsTransient(ctx, err) {
		return nil, err
	}
	if hasLedger := slices.Contains(names, "forebay_sinks"); hasLedger && err != nil {
		return nil, fmt.Errorf("%w: %w", errOwnersUnknown, err)
	}
	own := in.compile(in.layout.Target.Table)
	// A pattern that chooses the schema spells the names differently than other sinks do.
	isTaken := map[string]bool{}
	for _, name := range slices.Concat(targets, claimed) {
		isTaken[in.layout.Dialect.Qualify(name)] = true
	}
	var rivals []pattern
	for _, target := range targets {
		if other := in.compile(target); other.literals > own.literals {
			rivals = append(rivals, other)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		isInternal := in.layout.CheckTableName(name) != nil || strings.Contains(name, ".forebay_")
		isOthers := isTaken[in.layout.Dialect.Qualify(name)] || slices.ContainsFunc(rivals, func(p pattern) bool { return p.MatchString(name) })
		return isInternal || isOthers || !own.MatchString(name)
	}), nil
}

// ofTopics narrows the candidates to those that are named after one of the topics. It keeps all of
// them if the topics' names seem to have no bearing on the tables.
func (in Inspector) ofTopics(candidates, topics []string) []string {
	if in.layout.Pattern == nil || len(topics) == 0 {
		return candidates
	}
	own := in.compile(in.layout.Target.Table)
	related := slices.DeleteFunc(slices.Clone(candidates), func(name string) bool { return !own.hasTopic(name, topics) })
	if len(related) == 0 && !strings.Contains(in.layout.Target.Table, "{topic}") {
		return candidates
	}
	return related
}

func catalogOf(tx sqlmodel.Querier) replica.Catalog { return tx.(replica.Source).Catalog() }

func inspect(ctx context.Context, tx sqlmodel.Querier, names []string) ([]replica.Table, error) {
	if len(names) == 0 {
		return nil, nil
	}
	return catalogOf(tx).Inspect(ctx, names)
}
