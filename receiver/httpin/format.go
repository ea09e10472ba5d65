package httpin

import (
	"cmp"
	"mime"
	"net/http"
	"strings"
)

// format is a way to cut a body into records.
type format string

// The formats that a client or the configuration can name.
const (
	formatLines format = "lines"
	formatJSON  format = "json"
	formatCSV   format = "csv"
	formatTSV   format = "tsv"
	formatRaw   format = "raw"
)

// The formats that only a request's headers declare.
const (
	formatJSONLines   format = "JSON lines"
	formatJSONSeq     format = "JSON sequence"
	formatProxyJSON   format = "REST Proxy JSON"
	formatProxyBinary format = "REST Proxy binary"
	// formatEvent is the data of one CloudEvent in binary mode.
	formatEvent format = "CloudEvent"
)

func (f format) isTable() bool { return f == formatCSV || f == formatTSV }
func (f format) isProxy() bool { return f == formatProxyJSON || f == formatProxyBinary }

// reading says how a body is read.
type reading struct {
	format format
	// charset is "" for a body that keeps its bytes.
	charset string
	// header says that the first row is no record.
	header bool
	// separator is that of CSV, or 0 while any usual one may be.
	separator byte
	// objects is nil for rows that stay text.
	objects *CSVObjects
}

// declaration is what a request says about its body.
type declaration struct {
	contentType string
	// media is the content type in lower case and without parameters, or "" if it is unreadable.
	media      string
	parameters map[string]string
	malformed  bool
	// named is the format of the query, or else the receiver's if that applies. It may be "".
	named format
	// event says that the request is a CloudEvent in binary mode.
	event bool
}

func declarationOf(header http.Header, named, receivers format) declaration {
	d := declaration{contentType: header.Get("Content-Type"), named: named}
	if d.contentType != "" {
		var err error
		d.media, d.parameters, err = mime.ParseMediaType(d.contentType)
		d.malformed = err != nil
	}
	d.event = header.Get("Ce-Specversion") != "" && !strings.HasPrefix(d.media, structuredEvent)
	// Clients send these types when nobody has told them one.
	if !d.event && (d.contentType == "" || d.media == "text/plain" || d.media == curlsType || d.media == "application/octet-stream") {
		d.named = cmp.Or(named, receivers)
	}
	return d
}

const curlsType = "application/x-www-form-urlencoded"

// simple returns the reading without [Settings.Declared]. Clients of 0.3 rely on each case.
func (d *declaration) simple() (reading, *refusal) {
	if d.named != "" {
		return reading{format: d.named}, nil
	}
	switch d.media {
	case "application/x-ndjson", "application/ndjson", "application/jsonl", "application/x-jsonlines",
		"application/jsonlines", "text/plain", "text/csv", curlsType:
		return reading{format: formatLines}, nil
	case "multipart/form-data":
		return reading{}, notInParts("a multipart form")
	}
	switch {
	case d.contentType == "":
		return reading{format: formatLines}, nil
	case d.media == "":
		return reading{}, d.unreadable()
	case d.media == "application/json" || strings.HasSuffix(d.media, "+json"):
		return reading{format: formatJSON}, nil
	}
	return reading{format: formatRaw}, nil
}

// declared returns the reading with [Settings.Declared].
func (d *declaration) declared() (reading, *refusal) {
	f, refused := d.declaredFormat()
	how := reading{format: f}
	switch {
	case refused != nil, f == formatRaw, f == formatEvent:
		return how, refused
	case d.malformed:
		return how, d.unreadable()
	}
	switch charset := strings.ToLower(d.parameters["charset"]); charset {
	case "utf-8", "utf8", "us-ascii", "ascii":
	default:
		how.charset = charset
	}
	if header, given := d.parameters["header"]; given && f.isTable() {
		if how.header = strings.EqualFold(header, "present"); !how.header && !strings.EqualFold(header, "absent") {
			return how, refuse(http.StatusUnsupportedMediaType, "invalid parameter header=%.40q in Content-Type: use header=present or header=absent", header)
		}
	}
	return how, nil
}

func (d *declaration) declaresTable() bool {
	f, _ := d.declaredFormat()
	return f.isTable()
}

func (d *declaration) declaredFormat() (format, *refusal) {
	kind, subtype, _ := strings.Cut(d.media, "/")
	switch {
	case d.named != "":
		return d.named, nil
	case d.event:
		return formatEvent, nil
	case d.toProxy():
		return proxyFormat(d.media)
	case kind == "multipart":
		return "", notInParts("a multipart body")
	}
	// A suffix names the syntax, as in application/vnd.elasticsearch+x-ndjson.
	switch strings.TrimPrefix(subtype[strings.LastIndexByte(subtype, '+')+1:], "x-") {
	case "json":
		return formatJSON, nil
	case "ndjson", "jsonl", "jsonlines", "json-lines", "ldjson", "json-stream":
		return formatJSONLines, nil
	case "json-seq":
		return formatJSONSeq, nil
	case "csv", "comma-separated-values":
		return formatCSV, nil
	case "tsv", "tab-separated-values":
		return formatTSV, nil
	}
	how, refused := d.simple()
	return how.format, refused
}

func (d *declaration) unreadable() *refusal {
	return refuse(http.StatusUnsupportedMediaType, "invalid Content-Type %.60q: use a value such as application/json or text/csv; charset=utf-8; header=present", d.contentType)
}

func notInParts(what string) *refusal {
	return refuse(http.StatusUnsupportedMediaType, "%s is not supported: send the records directly as the request body, for example with `curl --data-binary @FILE`", what)
}
