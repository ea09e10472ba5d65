package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/placeholder"
)

func (s *Settings) deletes() bool { return s.DeleteURL != "" }

// DeleteRules implements [sinks.DeleteSettings].
func (s *Settings) DeleteRules() sinks.DeleteRules {
	return sinks.DeleteRules{OnNil: s.DeleteOnNil, OfEvents: s.deletes()}
}

func (s *Settings) validateDeletes(report setting.Report) {
	if !s.deletes() {
		if s.DeleteOnNil {
			report("deleteOnNil", "requires deleteURL, which identifies the row to delete")
		}
		return
	}
	validateURL(report, "deleteURL", s.DeleteURL)
	server, _ := splitURL(s.URL)
	deleteServer, path := splitURL(s.DeleteURL)
	if deleteServer != server {
		report("deleteURL", "must have the same scheme, host and port as url, because both are sent the same credentials")
	}
	if t, err := bulk.Split(path); err == nil && !slices.ContainsFunc(t, namesRow) {
		report("deleteURL", "does not identify a single row, so a DELETE could remove every row; add a placeholder: {key}, {column.NAME} or {meta.NAME}")
	}
	if s.InFlight > 1 {
		report("inFlight", "must be 1 when deleteURL is set, because concurrent requests could recreate a deleted row")
	}
}

func namesRow(part bulk.Part) bool {
	field, _, _ := placeholder.Parse(part.Name)
	return field == placeholder.Key || field == placeholder.Column
}

// rowOptions has the mapper give rows that delete, with the columns of their URL and headers.
func (s *Settings) rowOptions(m sinks.Mapper) sinks.Rows {
	if !s.deletes() {
		return sinks.Rows{}
	}
	names := bulk.NamedColumns(string(s.DeleteURL))
	slices.Sort(names)
	rows := sinks.Rows{Keyed: true, DeleteOnNil: s.DeleteOnNil, KeyNames: slices.Compact(names)}
	if len(names) == 0 {
		// {key} names the row. Without any name, the mapper would refuse a key that is no struct.
		rows.KeyNames = []string{sinks.TopicColumn}
	}
	for _, name := range sinks.Columns(m) {
		rows.Key = append(rows.Key, slices.Contains(rows.KeyNames, name) || strings.HasPrefix(name, headerPrefix))
	}
	return rows
}

// deleter sends the rows that delete.
type deleter struct {
	client  *bulk.Client
	router  *router
	notices *notice.Set
	// subject has a digest of deleteURL, so that the responses from one URL say nothing about the next.
	subject notice.Subject
}

// newDeleter returns nil for a sink without deleteURL.
func newDeleter(s *Settings, m sinks.Mapper, client *bulk.Client, notices *notice.Set) (d *deleter, err error) {
	if !s.deletes() {
		return d, nil
	}
	if !s.DeleteOnNil && !mapped.Describe(m).Changes {
		return nil, &sinks.SettingError{Key: "deleteURL", Err: errors.New(`has no effect because no record is treated as a delete; set deleteOnNil = true, or set unwrap = "debezium" in the mapping`)}
	}
	d = &deleter{client: client, notices: notices, subject: notice.Subject{Table: withoutSecrets(s.DeleteURL)}}
	d.router, err = newRouter(s, "deleteURL", s.DeleteURL, m)
	return d, err
}

// send succeeds if the row is gone, whoever has removed it.
func (d *deleter) send(ctx context.Context, target bulk.Target, key string) error {
	header := http.Header{"Idempotency-Key": {key}}
	setHeaders(header, target)
	_, err := d.client.Do(ctx, bulk.Request{Method: http.MethodDelete, Path: target.Path, Header: header})
	switch status, answered := errors.AsType[*bulk.StatusError](err); {
	case err == nil, answered && status.Code == http.StatusGone:
		d.notices.Refute(notice.DeleteNotFound, d.subject)
	case answered && status.Code == http.StatusNotFound:
		d.notices.Raise(notice.Lasting{Notice: d.notFound()})
	default:
		return fmt.Errorf("sending DELETE to deleteURL: %w", err)
	}
	return nil
}

func (d *deleter) notFound() notice.Notice {
	return notice.Notice{
		Code: notice.DeleteNotFound, Subject: d.subject,
		Message: "the server has responded to every DELETE so far with 404 Not Found, which the sink treats as success",
		Next:    "If the rows still exist, correct deleteURL and rewind the sink. Otherwise, run `forebay sinks dismiss NAME`",
	}
}

// appendPreview names the placeholders' values, because the URL is a secret.
func (d *deleter) appendPreview(dst []byte, row *sinks.Row) ([]byte, error) {
	dst = append(dst, http.MethodDelete...)
	for _, part := range d.router.path {
		if part.Source == nil {
			break
		}
		value, err := part.Source(nil, row)
		if err != nil {
			return nil, err
		}
		dst = fmt.Appendf(dst, " {%s}=%q", part.Name, value)
	}
	return append(dst, '\n'), nil
}
