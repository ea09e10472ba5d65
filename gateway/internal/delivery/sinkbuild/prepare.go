package sinkbuild

import (
	"context"
	"fmt"

	"forebay/gateway/internal/config"
	"forebay/internal/base/preflight"
	"forebay/sinks/sqlsink"
)

// Prepare returns the statements that make the existing tables of an SQL sink fit for a copy. It only
// reads the database, and does not need a schema registry.
func Prepare(ctx context.Context, f *config.File, name string) (script sqlsink.Script, err error) {
	sink, err := Quiet(f, name)
	if err != nil {
		return nil, fmt.Errorf("sink %s: %w", name, err)
	}
	defer func() { _ = sink.Close() }() // it has written nothing
	if sink.Diagnostics.SQL == nil || sink.Diagnostics.Checker == nil {
		return nil, fmt.Errorf("sink %s is a %s sink, and only postgres, mysql and sqlite sinks have tables to prepare", name, f.Sinks[name].Kind())
	}
	request := preflight.WithPreparation(preflight.Request{Sink: name, Gateway: f.Node.Gateway}, &preflight.Preparation{
		Add: func(comment, sql string) { script = append(script, sqlsink.Statement{Comment: comment, SQL: sql}) },
	})
	var last preflight.Result
	sink.Diagnostics.Checker.Preflight(ctx, request, func(r preflight.Result) { last = r })
	switch {
	case len(script) > 0:
		return script, nil
	case last.Status == preflight.OK: // a database file that the sink has yet to create
		return sqlsink.Script{{Comment: "There is nothing to do, because the database does not exist yet."}}, nil
	}
	return nil, fmt.Errorf("sink %s: %s: %s", name, last.Subject, last.Message)
}
