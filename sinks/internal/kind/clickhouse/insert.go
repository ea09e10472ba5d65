package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/internal/bulk"
)

// inserter sends requests so that neither the table nor a view receives part of a rejected request.
// Calls of send may run concurrently with each other, but not with refresh.
type inserter struct {
	server  server
	repeats repeats

	capabilities  *capabilities
	fingerprint   string
	deduplication deduplication
	trial         *trial
	truncations   []notice.Notice
	formulas      []formula
}

// refresh rereads the views before each attempt, because a check against a view that has been
// dropped would refuse valid rows.
func (in *inserter) refresh(ctx context.Context, table *schema) error {
	views, err := in.server.views(ctx, table)
	if err != nil {
		return err
	}
	present := fingerprint(table, views)
	if present == in.fingerprint && table.capabilities == in.capabilities {
		return nil
	}
	deduplication, err := in.server.deduplication(ctx, table, views)
	if err != nil {
		return err
	}
	trial, err := in.server.newTrial(ctx, table, views)
	if err != nil {
		return err
	}
	truncations, err := in.server.truncations(ctx, table)
	if err != nil {
		return err
	}
	if present != in.fingerprint {
		in.repeats.release()
	}
	in.capabilities = table.capabilities
	in.fingerprint = present
	in.deduplication = deduplication
	in.trial = trial
	in.truncations = truncations
	in.formulas = tableFormulas(table.columns)
	return nil
}

func (in *inserter) notices() []notice.Notice {
	return slices.Concat(in.deduplication.notices, in.trial.notices, in.truncations)
}

// send inserts a piece. list names the columns, or is "".
func (in *inserter) send(ctx context.Context, p *bulk.Piece, list string) error {
	if err := in.trial.checkViews(ctx, p); err != nil {
		return err
	}
	if err := in.repeats.permit(p.Key()); err != nil {
		return err
	}
	began := time.Now()
	err := in.insert(ctx, p, list)
	if view := failedView(err); view != "" {
		err = in.viewFailure(p.Key(), view, err)
	} else {
		err = judgeRows(err, in.formulas)
	}
	if mayHaveStored(err) {
		in.repeats.noteMaybeSent(began)
	}
	return err
}

func (in *inserter) insert(ctx context.Context, p *bulk.Piece, list string) error {
	parameters := maps.Clone(in.capabilities.parameters)
	parameters.Set("query", "INSERT INTO "+in.server.table().String()+list+" FORMAT JSONEachRow")
	if in.capabilities.tokens {
		parameters.Set(tokenSetting, p.Key())
	}
	return in.server.execute(ctx, parameters, p.Body())
}

// viewFailure returns the error for an INSERT that has failed in a view. The verdict is never a
// rejection: the table may already have the rows, and the halves of a split request would have
// different tokens.
func (in *inserter) viewFailure(token, view string, response error) error {
	cause := judge(response)
	err := bulk.Judged(bulk.Failed, fmt.Errorf("materialized view %s failed: %w", bulk.Quote(view), cause))
	if len(in.deduplication.notices) == 0 && len(in.deduplication.expired(in.repeats.age())) == 0 {
		return err // a retry is safe, because the server discards duplicates
	}
	in.repeats.hold(token, err, bulk.VerdictOf(cause) != bulk.Rejected)
	return cmp.Or(in.repeats.permit(token), err)
}
