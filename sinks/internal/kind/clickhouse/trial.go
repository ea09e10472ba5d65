package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks/internal/bulk"
)

const acceptUncheckedViews = "To accept this risk, set checkViews = false"

// trial is a dry run: the server computes everything that an INSERT would, but stores nothing. It
// is safe for concurrent use.
type trial struct {
	server server
	table  *schema
	views  []viewCheck
	// notices names the views that cannot be checked.
	notices []notice.Notice
}

// viewCheck covers one view and its target.
type viewCheck struct {
	view *view
	// rows is a query for the rows that the view's target receives.
	rows      string
	statement string
	formulas  []formula
}

func (s server) newTrial(ctx context.Context, table *schema, views []*view) (*trial, error) {
	t := &trial{server: s, table: table}
	if !s.settings.CheckViews || table.capabilities.isOn(viewErrorsSetting) {
		return t, nil
	}
	for _, v := range views {
		query, why := t.queryOf(v)
		if why == nil {
			err := t.addView(ctx, v, query)
			if isOutage(err) {
				return nil, fmt.Errorf("preparing to check rows against materialized view %s: %w", v.name, judge(err))
			}
			why = whyNoTrial(err)
		}
		if why != nil {
			t.notices = append(t.notices, notice.Notice{
				Code: notice.ViewUnchecked, Subject: notice.Subject{Table: v.name.String()},
				Message: fmt.Sprintf("rows cannot be checked against materialized view %s before they are inserted: %v. "+
					"A row that causes the view to fail will block the sink", v.name, why),
				Next: acceptUncheckedViews,
			})
		}
	}
	return t, nil
}

// whyNoTrial explains the error of a trial without rows.
func whyNoTrial(err error) error {
	if code, _ := exceptionOf(err); code == accessDenied {
		return errors.New("the user needs CREATE TEMPORARY TABLE ON *.*, SELECT on the tables that the views read, and SHOW COLUMNS on the views' targets")
	}
	return judge(err)
}

// queryOf returns a view's SELECT over the rows of a request, or says why there is none.
func (t *trial) queryOf(v *view) (string, error) {
	if v.unknown != nil {
		return "", v.unknown
	}
	if v.query == "" {
		return "", errors.New("this ClickHouse version is too old")
	}
	rows := selectInput(t.table.columns)
	if v.parent != nil {
		at := slices.IndexFunc(t.views, func(c viewCheck) bool { return c.view == v.parent })
		if at < 0 {
			return "", fmt.Errorf("the view depends on %s, which cannot be checked", v.parent.name)
		}
		rows = t.views[at].rows
	}
	query, ok := replaceTable(v.query, v.source, rows)
	if !ok {
		return "", fmt.Errorf("the view's query does not read %s exactly once", v.source)
	}
	return query, nil
}

// addView adds the check for a view only if the check passes without rows, so that any later error
// is caused by rows.
func (t *trial) addView(ctx context.Context, v *view, query string) error {
	results, err := t.server.ask(ctx, "DESCRIBE ("+v.query+")")
	if err != nil {
		return err
	}
	columns, err := t.server.columnsOf(ctx, v.target.name())
	if err != nil {
		return err
	}
	check := viewCheck{view: v, rows: selectConverted(query, results, columns)}
	check.formulas = slices.Concat(viewFormulas(v.query, results), tableFormulas(columns))
	check.statement = trialStatement(check.rows, columns, v.target)
	if err := t.execute(ctx, check.statement, nil); err != nil {
		return err
	}
	t.views = append(t.views, check)
	return nil
}

// execute puts the statement into the body, since it may be too long for a URL.
func (t *trial) execute(ctx context.Context, statement string, rows []byte) error {
	return t.server.execute(ctx, t.table.capabilities.parameters, slices.Concat([]byte(statement), rows))
}

// checkAll tests a request against the table and its views. If the server cannot run a trial at
// all, the error is a failure and not a rejection.
func (t *trial) checkAll(ctx context.Context, p *bulk.Piece) error {
	columns := t.table.columns
	statement := trialStatement(selectInput(columns), columns, t.table.definition)
	if err := t.execute(ctx, statement, nil); err != nil {
		return bulk.Judged(bulk.Failed, fmt.Errorf("cannot check rows without inserting them: %w", whyNoTrial(err)))
	}
	rows, err := markGiven(p, columns)
	if err != nil {
		return err
	}
	if err := t.execute(ctx, statement, rows); err != nil {
		return judgeRows(err, tableFormulas(columns))
	}
	return t.checkViews(ctx, p)
}

// checkViews sends one request for each view, because a statement can read its input only once.
func (t *trial) checkViews(ctx context.Context, p *bulk.Piece) error {
	if len(t.views) == 0 {
		return nil
	}
	rows, err := markGiven(p, t.table.columns)
	if err != nil {
		return err
	}
	for _, check := range t.views {
		if err := t.execute(ctx, check.statement, rows); err != nil {
			return fmt.Errorf("checking rows against materialized view %s: %w", check.view.name, judgeRows(err, check.formulas))
		}
	}
	return nil
}
