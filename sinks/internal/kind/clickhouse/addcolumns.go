package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
)

// maxSurveys limits how often a batch is surveyed. A column that another lane has just added may be
// too narrow, so one survey adds the column, a second widens it, and a third finds nothing to
// change.
const maxSurveys = 3

// columnAdder implements addColumns. It alters the table before a batch's first request, so that a
// retry sends the same rows with the same deduplication tokens.
type columnAdder struct {
	server  server
	mapper  sinks.Mapper
	schemas *schemaReader
	notices *notice.Set
	logger  *slog.Logger
	// rejected lists the fields of the last batch whose columns the server has refused to add.
	rejected []string
}

// fit alters the table for a batch, and returns the resulting schema. It returns nil if the batch
// is empty.
func (a *columnAdder) fit(ctx context.Context, b *sinks.Batch) (*schema, error) {
	for range maxSurveys {
		found, err := a.survey(ctx, b)
		if found == nil || err != nil {
			return nil, err
		}
		if altered, err := a.apply(ctx, found); !altered || err != nil {
			return found.schema, err
		}
	}
	return nil, errors.New("the added columns are not visible in the table yet")
}

func (a *columnAdder) survey(ctx context.Context, b *sinks.Batch) (found *columnPlanner, err error) {
	rows := sinks.Rows{ColumnsOnly: true, FillsRest: true}
	err = b.Read(ctx, func(rec *sinks.Record) (err error) {
		if found == nil {
			if found, err = a.beginSurvey(ctx); err != nil {
				return err
			}
		}
		_, err = sinks.ApplyAll(ctx, a.mapper, rec, &rows)
		if len(rows.List) > 0 {
			found.add(&rows.List[0])
		}
		return err
	})
	return found, err
}

func (a *columnAdder) beginSurvey(ctx context.Context) (*columnPlanner, error) {
	s, err := a.readWithRest(ctx)
	if err != nil {
		return nil, err
	}
	t, err := newTable(s, a.mapper, a.server.settings)
	if err != nil {
		return nil, err
	}
	return newColumnPlanner(s, t, a.mapper), nil
}

// readWithRest returns the table, after it has added the rest column if that is missing.
func (a *columnAdder) readWithRest(ctx context.Context) (*schema, error) {
	s, err := a.schemas.read(ctx)
	switch {
	case err != nil:
		return nil, err
	case s.hidden != nil:
		return nil, fmt.Errorf("reading the table's engine, which addColumns requires: %w", s.hidden)
	case !s.definition.isMergeTree(): // the tables behind such an engine would not get the columns
		return nil, fmt.Errorf("addColumns requires a table of the MergeTree family, but this table's engine is %s", s.definition.Engine)
	}
	column := rest.Of(a.mapper)
	if column == nil || s.column(column.Name) != nil {
		return s, nil
	}
	if err := a.add(ctx, newColumn{name: column.Name}); err != nil {
		return nil, err
	}
	s.columns, err = a.server.describe(ctx)
	return s, err
}

func (a *columnAdder) apply(ctx context.Context, found *columnPlanner) (altered bool, err error) {
	columns, _ := found.newColumns()
	a.rejected = nil
	for _, c := range columns {
		if c.values.Connect {
			return false, byname.MustExist(c.name, true)
		}
		switch err := a.add(ctx, c); {
		case err == nil:
			altered = true
		case errors.Is(err, errIllegalColumn) && !slices.Contains(a.mapper.Columns(), c.name):
			a.rejected = append(a.rejected, c.field)
		default:
			return false, err
		}
	}
	for _, w := range found.Widenings() {
		c := &found.table.columns[w.Column]
		switch err := a.widen(ctx, found.schema, c.name, w.Type.sql); {
		case err == nil:
			altered = true
		case errors.Is(err, errIllegalColumn):
			a.notices.Raise(notice.Lasting{Basis: found.schema.typeOf(c.name), Notice: notice.Notice{
				Code: notice.ColumnTooNarrow, Subject: notice.Subject{Table: a.server.settings.Table, Column: c.name},
				Message: fmt.Sprintf("column %q is too narrow for some values: %v", c.name, err),
				Next:    "Once the column is wider, redrive any records that were parked",
			}})
		default:
			return false, err
		}
	}
	return altered, nil
}

var errIllegalColumn = errors.New("the column change is not allowed")

func (a *columnAdder) add(ctx context.Context, c newColumn) error {
	return a.alter(ctx, "ADD COLUMN IF NOT EXISTS "+c.String())
}

// widen alters a column, unless that would break a view. It records the new type in s, against which
// the next column is checked.
func (a *columnAdder) widen(ctx context.Context, s *schema, column, sql string) error {
	if s.column(column).createdFor() == "" {
		if err := a.server.checkUnread(ctx, s, column, sql); err != nil {
			return err
		}
	}
	if err := a.server.checkWidening(ctx, s, column, sql); err != nil {
		return err
	}
	if err := a.alter(ctx, "MODIFY COLUMN "+quote(column, "`")+" "+sql); err != nil {
		return err
	}
	s.column(column).Type = sql
	return nil
}

func (a *columnAdder) alter(ctx context.Context, change string) error {
	statement := "ALTER TABLE " + a.server.table().String() + " " + change
	err := a.server.execute(ctx, nil, []byte(statement))
	if err == nil {
		a.logger.Info("altered the table", "statement", statement)
		return nil
	}
	cause := bulk.Judged(bulk.Failed, judge(err))
	switch code, _ := exceptionOf(err); code {
	case duplicateColumn, badArguments, illegalColumn, alterForbidden:
		return fmt.Errorf("running %s: %w: %w", statement, errIllegalColumn, cause)
	}
	return fmt.Errorf("running %s for addColumns: %w", statement, cause)
}
