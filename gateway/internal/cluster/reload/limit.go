package reload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/internal/api"
)

// LimitOrder is an operator's request to override a receiver's maxRate, or to clear the override.
type LimitOrder struct {
	// Receiver may be "" if the gateway has only one.
	Receiver string `json:"receiver"`
	MaxRate  int64  `json:"maxRate"`
	// For is 0 for a limit that holds until it is cleared.
	For   time.Duration `json:"for"`
	Clear bool          `json:"clear"`
	Who   string        `json:"who"`
}

// Limit sets or clears a limit, and returns all that are in force. It runs on the leader of
// lane 0. The other nodes follow within a moment.
func (m *Manager) Limit(ctx context.Context, o LimitOrder) ([]api.RateLimit, error) {
	a, done, err := m.decide(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	now := time.Now().UTC()
	limits := inForce(a.Limits, now)
	// A limit can be cleared after its receiver has left the file.
	source := config.Source{Name: o.Receiver, Table: "receivers." + o.Receiver}
	isIt := func(l api.RateLimit) bool { return l.Receiver == source.Name }
	if found, err := receiverOf(m.Node.InForce().File, o.Receiver); err == nil {
		source = found
	} else if !o.Clear || !slices.ContainsFunc(limits, isIt) {
		return nil, err
	}
	change := api.KeyChange{Key: source.Key("maxRate"), Old: fromFile(source), New: fromFile(source)}
	if at := slices.IndexFunc(limits, isIt); at >= 0 {
		change.Old = limitText(limits[at])
		limits = slices.Delete(limits, at, at+1)
	} else if o.Clear {
		return m.withFileRates(limits), nil
	}
	if !o.Clear {
		l := api.RateLimit{Receiver: source.Name, MaxRate: o.MaxRate, Who: shorten(o.Who), Since: now}
		if o.For > 0 {
			l.Until = new(now.Add(o.For))
		}
		limits, change.New = append(limits, l), limitText(l)
	}
	a = a.next(api.ConfigEvent{Kind: api.EventLimit, At: now, Who: o.Who, Changes: []api.KeyChange{change}})
	a.Limits = limits
	return m.withFileRates(limits), m.record(ctx, a)
}

func receiverOf(f *config.File, name string) (config.Source, error) {
	all := f.Sources()
	var names []string
	for _, s := range all {
		if s.Name == name || (name == "" && len(all) == 1) {
			return s, nil
		}
		names = append(names, s.Name)
	}
	if name == "" {
		return config.Source{}, forward.Refuse(api.ErrInvalid, "specify a receiver with --receiver (configured receivers: %s)", strings.Join(names, ", "))
	}
	return config.Source{}, forward.Refuse(api.ErrNotFound, "unknown receiver %q (configured receivers: %s)", shorten(name), strings.Join(names, ", "))
}

func fromFile(s config.Source) string {
	return fmt.Sprintf("%d (from the configuration file)", s.MaxRate)
}

func limitText(l api.RateLimit) string {
	if l.Until == nil {
		return fmt.Sprintf("%d until cleared", l.MaxRate)
	}
	return fmt.Sprintf("%d until %s", l.MaxRate, l.Until.Format(time.RFC3339))
}

// withFileRates returns a copy of the limits that also has the rates which they override.
func (m *Manager) withFileRates(limits []api.RateLimit) []api.RateLimit {
	shown := append([]api.RateLimit{}, limits...)
	for i, l := range shown {
		s, _ := m.Node.InForce().File.Source(l.Receiver)
		shown[i].FileRate = s.MaxRate
	}
	return shown
}

// inForce returns a copy without the limits that have ended.
func inForce(limits []api.RateLimit, now time.Time) []api.RateLimit {
	return slices.DeleteFunc(slices.Clone(limits), func(l api.RateLimit) bool { return l.Until != nil && !now.Before(*l.Until) })
}

func sameLimit(a, b api.RateLimit) bool { return a.Receiver == b.Receiver && a.MaxRate == b.MaxRate }

// describe lists limits for the program's log.
func describe(limits []api.RateLimit) string {
	var texts []string
	for _, l := range limits {
		texts = append(texts, l.Receiver+": "+limitText(l))
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}
