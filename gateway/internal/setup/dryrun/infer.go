package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/setup/dryrun/propose"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// maxReasons bounds the refused records that Infer names.
const maxReasons = 10

// InferOptions replace parts of the sink, or stand for one.
type InferOptions struct {
	// Dialect is a kind of SQL sink, "clickhouse" or "". It replaces the destination by a new Table.
	Dialect, Table string
	// Each and Unwrap replace those of the mapping, unless they are "".
	Each, Unwrap string
	// Registry decodes the records if there is no sink. It may be nil.
	Registry *config.Registry
	// Kinds must contain the kind that Dialect names, and the file kind if there is no sink.
	Kinds config.Kinds
}

// Inference is the result of Infer.
type Inference struct {
	Records int `json:"records"`
	Refused int `json:"refused"`
	propose.Proposal
	// SQL makes the tables as the sink would, once it has the proposed columns.
	SQL string `json:"sql,omitempty"`
	// TOML is the text to paste. It has SQL as a comment.
	TOML string `json:"toml"`
}

// LoadUnfinished is config.Load for a file whose sinks may still lack their columns.
func LoadUnfinished(path string, kinds config.Kinds) (*config.File, error) {
	file, err := config.Load(path, kinds)
	var problems config.Problems
	if !errors.As(err, &problems) {
		return file, err
	}
	problems = slices.DeleteFunc(problems, func(p config.Problem) bool { return p.NoColumns })
	if len(problems) > 0 {
		return nil, problems
	}
	return file, nil
}

// Infer proposes columns, and then tries the records on the sink with those columns. If that
// fails, it returns both the proposal and an error. c.Sink may be "" for records from stdin.
func Infer(ctx context.Context, c Config, o InferOptions) (*Inference, error) {
	found := new(Inference)
	sink, err := o.apply(c.File.Sinks[c.Sink], c.File.Registries, &found.Proposal)
	if err != nil {
		return nil, err
	}
	mapper, err := sinkbuild.Mapper(sink.Mapping)
	if err != nil {
		return nil, fmt.Errorf("compiling the mapping: %w", err)
	}
	s, err := c.readSample(ctx, mapper)
	if err != nil {
		return nil, err
	}
	found.Records = len(s.records)
	if sink.Mapping.Schema == nil {
		if err := s.checkUsable(ctx, mapper, sink.Mapping); err != nil {
			if c.Sink == "" && o.Registry == nil && slices.ContainsFunc(s.records, hasSchemaID) {
				return nil, errors.New("the records reference schemas in a schema registry: pass --registry URL")
			}
			return nil, err
		}
		source := propose.Source{Mapping: *sink.Mapping, Warn: c.Warn, Rows: func(m sinks.Mapper) iter.Seq[*sinks.Row] {
			return rowsOf(ctx, m, &sinks.Rows{ColumnsOnly: true, FillsRest: true}, s.records)
		}}
		if found.Columns, err = propose.Columns(source, targetOf(ctx, sink)); err != nil {
			return nil, err
		}
		sink.Mapping.Columns = found.MappingColumns()
	}
	err = found.try(ctx, c, sink, s)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if lacksRest(sink) {
		found.SuggestRest()
	}
	found.TOML = found.Text(cmp.Or(c.Sink, "NAME"), found.SQL)
	return found, err
}

// lacksRest tells whether mapping.rest is unset, and the sink's kind would not object to it.
func lacksRest(sink config.Sink) bool {
	problems := func(rest string) (n int) {
		setup := sinks.Setup{Mapping: *sink.Mapping}
		setup.Mapping.Rest = rest
		sink.Settings().Validate(setup, func(string, string, ...any) { n++ })
		return n
	}
	return sink.Mapping.HasFields() && sink.Mapping.Rest == "" && problems("_rest") <= problems("")
}

// apply returns the sink with a mapping of its own, and notes in p the keys that it has set.
func (o InferOptions) apply(sink config.Sink, registries map[string]config.Registry, p *propose.Proposal) (config.Sink, error) {
	m := *cmp.Or(sink.Mapping, new(sinks.Mapping))
	m.Each, m.Unwrap, p.Each, p.Unwrap = cmp.Or(o.Each, m.Each), cmp.Or(o.Unwrap, m.Unwrap), o.Each, o.Unwrap
	if !m.HasFields() && m.Schema == nil && len(m.Columns) == 0 {
		if m.Fields = sinks.FieldsJSON; o.Registry != nil {
			m.Fields = sinks.FieldsRegistry
		}
		p.Fields = m.Fields
	}
	if o.Registry != nil {
		m.Registries = map[string]config.Registry{"main": *o.Registry}
	} else if m.Decodes() { // perhaps only because of these options
		m.Registries = registries
	}
	sink.Mapping = &m
	if o.Dialect == "" && sink.Kind() != "" {
		return sink, nil
	}
	name, keys := o.Dialect, map[string]string{"table": o.Table, "path": "unused"}
	if name == "" { // Parquet has the strictest types
		name, keys = "file", map[string]string{"format": "parquet", "dir": "unused"}
	}
	text, err := toml.Marshal(keys)
	if err != nil {
		return sink, err
	}
	kind, found := o.Kinds.Find(name)
	if !found {
		return sink, fmt.Errorf("unknown sink kind %q", name)
	}
	sink.Tables = []config.Table{{Kind: kind.Name, Settings: kind.Defaults()}}
	return sink, toml.Unmarshal(text, sink.Settings())
}

// targetOf asks an SQL sink about its tables. A sink for files cannot be built without columns, so
// errors wait for the try.
func targetOf(ctx context.Context, c config.Sink) (target propose.Target) {
	sink, preview, err := sinkbuild.PreviewOf(ctx, c)
	if err != nil {
		return target
	}
	if preview.Close != nil {
		preview.Close()
	}
	if sql := sink.Diagnostics.SQL; sql != nil {
		target.HasDecimals = c.Kind() != "sqlite"
		target.ColumnOf, target.Keyed = sql.ColumnOf, preview.Rows.Keyed
	}
	return target
}

// checkUsable fails if no record gives a row.
func (s *sample) checkUsable(ctx context.Context, mapper sinks.Mapper, m *sinks.Mapping) error {
	var rows sinks.Rows
	var why string
	for i := range s.records {
		switch refused, held := sinks.ApplyAll(ctx, mapper, &s.records[i], &rows); {
		case held != nil:
			return errHeld(s.places[i], held)
		case len(rows.List) > 0:
			return nil
		case refused != nil && why == "":
			why = s.places[i] + ": " + record.Reveal(refused.Error())
		}
	}
	return fmt.Errorf("none of the records produces a row: %s", cmp.Or(why, sinkbuild.WhyLeftOut(m)))
}

// rowsOf yields the rows that have values. The try reports the records that give none.
func rowsOf(ctx context.Context, m sinks.Mapper, rows *sinks.Rows, records []record.Record) iter.Seq[*sinks.Row] {
	return func(yield func(*sinks.Row) bool) {
		for i := range records {
			if _, held := sinks.ApplyAll(ctx, m, &records[i], rows); held != nil || ctx.Err() != nil {
				return
			}
			for j := range rows.List {
				if row := &rows.List[j]; !row.Delete && !yield(row) {
					return
				}
			}
		}
	}
}

// try counts the records that the finished sink refuses, and asks it for its tables.
func (found *Inference) try(ctx context.Context, c Config, finished config.Sink, s *sample) error {
	sink, preview, err := sinkbuild.PreviewOf(ctx, finished)
	if err != nil {
		return fmt.Errorf("testing the sink with the proposed columns: %w", err)
	}
	if preview.Close != nil {
		defer preview.Close()
	}
	for i := 0; i < len(s.records) && ctx.Err() == nil; i++ {
		switch _, _, refused, held := preview.Append(ctx, nil, &s.records[i]); {
		case held != nil:
			return errHeld(s.places[i], held)
		case refused != nil:
			found.Refused++
			if found.Refused <= maxReasons {
				fmt.Fprintf(c.Notes, "%s: refused: %s\n", s.places[i], record.Reveal(refused.Error()))
			}
		}
	}
	c.warnOfRecords(preview.Mapper)
	if sql := sink.Diagnostics.SQL; sql != nil {
		found.SQL, err = s.tables(ctx, sql, preview)
	}
	if err == nil && found.Refused > 0 {
		return fmt.Errorf("the sink would refuse %d of %d records", found.Refused, found.Records)
	}
	return err
}

// tables returns the CREATE TABLE of each table that the records name.
func (s *sample) tables(ctx context.Context, sql sqlsink.Proposer, preview sinks.Preview) (string, error) {
	byTable, tableOf := map[string][]record.Record{}, sql.TableOf()
	for _, rec := range s.records {
		if name, refused := tableOf(&rec); refused == nil {
			byTable[name] = append(byTable[name], rec)
		}
	}
	var script sqlsink.Script
	for _, name := range slices.Sorted(maps.Keys(byTable)) {
		rows := rowsOf(ctx, preview.Mapper, preview.Rows, byTable[name])
		for range rows { // a table without rows is not made
			create, err := sql.ProposeTable(name, rows)
			if err != nil {
				return "", fmt.Errorf("the sink would not be able to create table %q from these records: %s", name, record.Reveal(err.Error()))
			}
			if !strings.Contains(create, "(\n") { // unless the sink has laid it out
				create = sqlsink.Indent(create)
			}
			script = append(script, sqlsink.Statement{SQL: create})
			break
		}
	}
	return script.String(), nil
}
