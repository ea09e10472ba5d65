package clickhouse

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
)

var _ preflight.Checker = (*sink)(nil)

func query(sql string) bulk.Request {
	return bulk.Request{Method: http.MethodGet, Path: "/?" + url.Values{"query": {sql}}.Encode()}
}

// Preflight implements [preflight.Checker].
func (k *sink) Preflight(ctx context.Context, r preflight.Request, report preflight.Report) {
	if !k.server.client.TryEach(ctx, query("SELECT version() FORMAT TabSeparated"), report, judgeVersion) {
		return
	}
	about := report.About("table %q", k.server.settings.Table)
	s, err := k.schemas.read(ctx)
	if err != nil {
		about.Fail(judge(err))
		return
	}
	switch _, err := newTable(s, k.mapper, k.server.settings); {
	case r.NoColumns:
		about.Uncheckedf("exists, but its columns cannot be checked without the schema from the schema registry")
	case err != nil:
		about.Fail(err)
	default:
		about.OKf("exists and is compatible with the sink")
	}
	k.checkGrant(ctx, "INSERT", preflight.Failed, about)
	if k.server.settings.AddColumns {
		k.checkGrant(ctx, "ALTER ADD COLUMN", preflight.Warning, about)
	}
}

var versionNumber = regexp.MustCompile(`^\d+\.\d+\S*$`)

func judgeVersion(response []byte, err error) (string, error) {
	response = bytes.TrimSpace(response)
	if err == nil && !versionNumber.Match(response) {
		err = errors.New("is not a ClickHouse server; set url to the address of ClickHouse's HTTP interface, usually on port 8123 or 8443")
	}
	return "ClickHouse " + string(response) + " accepted the credentials", err
}

// checkGrant requires ClickHouse 24.11. ifDenied is the status to report if the privilege is missing.
func (k *sink) checkGrant(ctx context.Context, privilege string, ifDenied preflight.Status, about preflight.Subject) {
	on := privilege + " ON " + k.server.table().String()
	request := query("CHECK GRANT " + on)
	request.Method = http.MethodPost // a GET is read-only, so it never has a privilege to write
	response, _ := k.server.client.Do(ctx, request)
	switch string(bytes.TrimSpace(response)) {
	case "1":
		about.OKf("the user has the %s privilege", privilege)
	case "0":
		about.Reportf(ifDenied, "the user is missing a privilege; run GRANT %s for the user", on)
	default:
		about.Uncheckedf("this server does not report whether the user has the %s privilege", privilege)
	}
}

// PreviewStored is a preview for the columns of the real table. ok is false if there is no such
// table, or if the sink would change it to fit.
func (k *sink) PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool) {
	if k.server.settings.AddColumns {
		return preview, false
	}
	s, err := k.schemas.read(ctx)
	if err != nil {
		return preview, false
	}
	t, err := newTable(s, k.mapper, k.server.settings)
	if err != nil || t.replacing != nil { // its tombstones need more than a preview does
		return preview, false
	}
	preview, err = k.Sink.Preview(ctx)
	preview.Line = t.appendRow
	return preview, err == nil
}
