package tablepairs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
	"forebay/internal/readback"
	"forebay/sinks"
)

// Config describes one sink and its source.
type Config struct {
	// Kind is the kind of the sink.
	Kind         string
	Mapping      *sinks.Mapping
	Database     readback.Database
	Feed         *changefeed.Feed
	Source, Copy *dbengine.DB
	// SignalTable is Debezium's signal table, with or without its schema. It is not compared.
	SignalTable string
}

// Plan is the result of [Find].
type Plan struct {
	Tables []*Table
	// NotReceived lists the source's other tables. MayAwaitSnapshot is true if the sink would receive
	// some of them once they have a topic.
	NotReceived      []dbengine.Name
	MayAwaitSnapshot bool
	// Gone lists the tables that have events, but are in neither database.
	Gone []string
	// SignalTable is zero unless the source has exactly one table of that name.
	SignalTable dbengine.Name
}

// Table is a table of the source, and the table into which the sink copies it.
type Table struct {
	Name     dbengine.Name
	CopyName string
	// Captured has the names by which Debezium knows the table, which may be those of its partitions.
	Captured []dbengine.Name
	// Topics has the connector of each of the table's topics.
	Topics map[string]string
	// Err says why the tables cannot be compared.
	Err error

	// The following fields are set by [Table.Bind].

	// IsMissing is true if the copy lacks the table. Only Source.DB and Source.Table are then set.
	IsMissing bool
	tablediff.Pair
	// KeyNames are the source's names for the parts of the key.
	KeyNames []string
	// KeyIsInEvents and KeyNeedsUTC combine the fields of [dbengine.KeyPart].
	KeyIsInEvents, KeyNeedsUTC bool
	// Unverified describes the columns that cannot be compared, and Notes those that need not be.
	Unverified, Notes []string

	// hasPartitionTopics is true for a partitioned table if both it and a partition have events.
	hasPartitionTopics bool

	config *Config
	prober *prober
	routes []*route
}

// Find lists the tables that a sink receives, in order. Call [Table.Bind] before comparing one.
func Find(ctx context.Context, cfg *Config) (*Plan, error) {
	if cfg.Mapping.Each != "" || cfg.Mapping.Value != "" {
		return nil, errors.New("the mapping has each or value, so its rows do not correspond to those of the source")
	}
	probe, err := newProber(cfg.Mapping)
	if err != nil {
		return nil, err
	}
	f := &finder{Config: cfg}
	if err := f.find(ctx); err != nil {
		return nil, err
	}
	p := &planner{finder: f, prober: probe, plan: &Plan{}}
	for _, r := range f.routes {
		if err := p.add(ctx, r); err != nil {
			return nil, err
		}
	}
	for _, t := range p.plan.Tables {
		t.Err = cmp.Or(t.Err, p.chooseSource(t))
		t.hasPartitionTopics = slices.ContainsFunc(t.routes, p.overlapsPartitions)
	}
	slices.SortStableFunc(p.plan.Tables, func(a, b *Table) int { return strings.Compare(a.Name.String(), b.Name.String()) })
	p.listOthers()
	return p.plan, nil
}

// planner groups the routes by their table in the copy.
type planner struct {
	*finder
	prober *prober
	plan   *Plan
}

func (p *planner) isSignalTable(name dbengine.Name) bool {
	return p.SignalTable == name.Table || p.SignalTable == name.String()
}

func (p *planner) add(ctx context.Context, r *route) error {
	all, none := p.prober.passes(ctx, r)
	if none || p.isSignalTable(r.name()) {
		return nil
	}
	name, unfit, err := p.copyNameOf(ctx, r)
	if err != nil {
		return err
	}
	if !all {
		unfit = errors.New("mapping.when filters its rows, and the audit cannot apply that condition in the source")
	}
	i := slices.IndexFunc(p.plan.Tables, func(t *Table) bool { return t.CopyName == name && (name != "" || t.Name == r.name()) })
	if i < 0 && (r.isGuess || r.entry == nil) && r.origin.Table != "" {
		// Without evidence on the side of the source, only a table in the copy shows that rows are expected.
		if exists, err := p.existsInCopy(ctx, name); !exists {
			if r.isGuess {
				p.plan.MayAwaitSnapshot = true
			} else {
				p.plan.Gone = append(p.plan.Gone, r.name().String())
			}
			return err
		}
	}
	if i < 0 {
		i = len(p.plan.Tables)
		p.plan.Tables = append(p.plan.Tables, &Table{Name: r.name(), CopyName: name, Topics: map[string]string{}, config: p.Config, prober: p.prober})
	}
	t := p.plan.Tables[i]
	if r.isGuess && len(t.routes) > 0 && !arePartitions(t.routes[0].entry, r.entry) {
		return nil
	}
	t.routes, t.Topics[r.topic], t.Err = append(t.routes, r), r.origin.Connector, cmp.Or(t.Err, unfit)
	if !slices.Contains(t.Captured, r.name()) {
		t.Captured = append(t.Captured, r.name())
	}
	return nil
}

func (p *planner) existsInCopy(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, nil
	}
	target, err := p.Database.Target(ctx, name)
	return err == nil && target.Exists, err
}

// copyNameOf returns the table of a route. unfit says why its rows may go to several tables, or to none.
func (p *planner) copyNameOf(ctx context.Context, r *route) (name string, unfit, err error) {
	name, refused, err := p.Database.TableOf(ctx, p.prober.event(r, sinks.OpCreate))
	if err == nil && refused == nil && r.sample != nil {
		var ofSample string
		if ofSample, refused, err = p.Database.TableOf(ctx, r.sample); ofSample != name {
			refused = errors.ErrUnsupported
		}
	}
	if refused != nil {
		return "", errors.New("the sink's table setting does not derive one valid name from the topic and the source table"), err
	}
	return name, nil, err
}

// arePartitions reports whether two tables belong to one partitioned table.
func arePartitions(a, b *dbengine.Entry) bool {
	return a != nil && b != nil && cmp.Or(a.Root, a.Name) == cmp.Or(b.Root, b.Name)
}

// overlapsPartitions reports whether a route has the events of a partitioned table, and another has those
// of one of its partitions.
func (p *planner) overlapsPartitions(r *route) bool {
	if r.isGuess || r.entry == nil || !r.entry.IsPartitioned {
		return false
	}
	return slices.ContainsFunc(p.routes, func(other *route) bool {
		return !other.isGuess && arePartitions(r.entry, other.entry) && !other.entry.IsPartitioned
	})
}

// chooseSource names the one table of the source whose rows the copy should have.
func (p *planner) chooseSource(t *Table) error {
	first := t.routes[0]
	for _, r := range t.routes {
		hasTwin := slices.ContainsFunc(p.routes, func(other *route) bool {
			return other.entry == r.entry && other.origin.Connector != r.origin.Connector
		})
		switch {
		case r.origin.Table == "":
			return fmt.Errorf("the events of topic %s name no source table, and neither does the topic", r.topic)
		case r.entry == nil:
			return fmt.Errorf("it receives table %s of database %s, which --source does not have or its user cannot see", r.name(), r.origin.Database)
		case !arePartitions(first.entry, r.entry):
			return fmt.Errorf("it receives several source tables, such as %s and %s", first.name(), r.name())
		case hasTwin:
			return errors.New("several connectors send a table of this name, so its server is unknown")
		}
	}
	if len(t.Captured) == 1 {
		return nil
	}
	t.Name = cmp.Or(first.entry.Root, first.entry.Name)
	isElsewhere := func(other *Table) bool { return other != t && arePartitions(other.routes[0].entry, first.entry) }
	if slices.ContainsFunc(p.plan.Tables, isElsewhere) {
		return errors.New("it receives only some partitions of the source table")
	}
	for _, e := range p.entries { // a partition without events so far has no route
		if e.Root == t.Name && !e.IsPartitioned && !slices.Contains(t.Captured, e.Name) {
			t.Captured = append(t.Captured, e.Name)
		}
	}
	return nil
}

func (p *planner) listOthers() {
	var signalTables []dbengine.Name
	for i := range p.entries {
		e := &p.entries[i]
		isReceived := slices.ContainsFunc(p.plan.Tables, func(t *Table) bool {
			return t.Name == e.Root || slices.ContainsFunc(t.routes, func(r *route) bool { return r.entry != nil && sharesRows(r.entry, e) })
		})
		if p.isSignalTable(e.Name) {
			signalTables = append(signalTables, e.Name)
		} else if !isReceived && !e.IsElsewhere {
			p.plan.NotReceived = append(p.plan.NotReceived, e.Name)
		}
	}
	if len(signalTables) == 1 {
		p.plan.SignalTable = signalTables[0]
	}
}
