package rewind

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/rewind/remnant"
	"forebay/internal/api"
	"forebay/internal/readback"
)

// mayHaveRemnants reports whether the destination may have values that the mapping no longer stores.
func (l *Local) mayHaveRemnants() bool {
	m := l.Settings.Mapping
	return m != nil && (remnant.RulesOf(m).Any() || l.remapped())
}

// findRemnants reads the tables with the given names, or all tables if only is nil. fields may be nil.
func (l *Local) findRemnants(ctx context.Context, fields *remnant.Fields, only map[string][]string) (remnant.Found, error) {
	search := remnant.Search{Mapping: l.Settings.Mapping, Fields: fields, Remapped: l.remapped(), ListsUnset: l.mode() == readback.Replaces}
	trial, err := l.Built.Repair.Table.Trial(ctx)
	if err != nil {
		return remnant.Found{}, err
	}
	defer trial.Close()
	tables := readback.AbilitiesOf(trial).StoredTables
	if tables == nil {
		return remnant.Found{}, errors.ErrUnsupported
	}
	var found remnant.Found
	names := slices.Collect(maps.Keys(only))
	err = tables(ctx, func(t *readback.StoredTable) error {
		if only != nil && !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, t.Name) }) {
			return nil
		}
		return search.In(ctx, t, &found)
	})
	return found, err
}

// foreseeRemnants returns the warnings of a command that does not wait for the redelivery.
func (l *Local) foreseeRemnants(ctx context.Context, fields *remnant.Fields) []string {
	if !l.mayHaveRemnants() {
		return nil
	}
	if l.Built.Repair.Table == nil {
		if !l.remapped() || !l.Settings.Mapping.Hides() {
			return nil
		}
		return []string{"The mapping hides fields that an earlier mapping may have stored. Their values remain in everything that the redelivery does not replace, " +
			`such as older rows, and documents with absent = "keep". Remove them in the destination.`}
	}
	found, err := l.findRemnants(ctx, fields, nil)
	if err != nil {
		return []string{uninspected(err)}
	}
	warnings := unsetWarnings(found)
	if len(found.Remnants) > 0 {
		warnings = append(warnings, describeRemnants(found, "The redelivery may not remove all of them. After it has finished, remove the rest with:"))
	}
	return warnings
}

// checkRemnants follows the redelivery, when no node writes with the previous mapping any more. It
// fails if the tables still have values that the mapping no longer stores. tried may be nil.
func (r *repair) checkRemnants(ctx context.Context, tried *forecast, isNarrowed bool) (warnings []string, err error) {
	if !r.local.mayHaveRemnants() {
		return nil, nil
	}
	if tried == nil {
		_, tried, err = r.tryAfresh(ctx, false)
	}
	var found remnant.Found
	var only map[string][]string
	if err == nil && isNarrowed {
		only = tried.tables
	}
	if err == nil {
		found, err = r.local.findRemnants(ctx, tried.fields, only)
	}
	// A repair of a part of an append-only table makes no claim about the older rows.
	coversTable := r.local.mode() != readback.Appends || r.command.To == "oldest" || r.command.From == "oldest"
	onlyWarns := !coversTable || r.command.Accepts(api.RiskOutdated)
	switch {
	case err != nil && (onlyWarns || !r.local.Settings.Mapping.Hides()):
		return []string{uninspected(err)}, nil
	case err != nil:
		return nil, conflict("the records were redelivered, but the repair is not verified. %s Run the command again", uninspected(err))
	case len(found.Remnants) == 0:
		return unsetWarnings(found), nil
	}
	text := describeRemnants(found, "To remove them, including those in rows that were not redelivered, run:")
	if onlyWarns {
		return append(unsetWarnings(found), text), nil
	}
	return nil, conflict("the records were redelivered, but the repair is incomplete. %s\nAfterward, %s confirms that none remain. To keep the values instead, add --accept=outdated", text, r.command)
}

func uninspected(err error) string {
	return "The tables could not be searched for values that the mapping no longer stores: " + api.OneLine(err) + "."
}

// describeRemnants ends with the statements, one on each line. lead introduces them.
func describeRemnants(found remnant.Found, lead string) string {
	all, doubtful, manual := found.Columns(func(remnant.Remnant) bool { return true }),
		found.Columns(func(r remnant.Remnant) bool { return !r.IsOwn }),
		found.Columns(func(r remnant.Remnant) bool { return r.IsManual })
	text := "Values that the mapping no longer stores remain in " + listRows("column", all) + "."
	if len(doubtful) > 0 {
		text += fmt.Sprintf(" Make sure that no application writes to %s, because Forebay cannot determine who wrote those values.", listRows("column", doubtful))
	}
	if len(manual) > 0 {
		text += fmt.Sprintf(" No statement can remove all of them from %s, so correct or delete those rows yourself.", listRows("column", manual))
	}
	if statements := found.Statements(); len(statements) > 0 {
		text += " " + lead + "\n  " + strings.Join(statements, "\n  ")
	}
	return text
}

func unsetWarnings(found remnant.Found) []string {
	if len(found.Unset) == 0 {
		return nil
	}
	return []string{"No redelivered record sets " + listRows("column", found.Unset) + ". " +
		"If those values come from an earlier mapping, and you no longer want them, clear or drop those columns."}
}
