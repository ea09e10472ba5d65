package httpin

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// maxIgnored bounds the names of parameters in a log message.
const maxIgnored = 8

// envelope is what is known of a POST before its body.
type envelope struct {
	declaration
	how reading
	// asDeclared says that how is the declared reading.
	asDeclared bool
	// allDeclared is [Settings.Declared].
	allDeclared bool
	maxBytes    int64
	// ignored names some of the sender's own parameters.
	ignored []string
	// ambiguousColumn is that of [CSVBody], once the body has been read.
	ambiguousColumn string
}

// address reads the URL and the headers into p, and returns how to read the body.
func address(r *http.Request, settings *Settings, p *Post) (q *envelope, refused *refusal) {
	if p.Topic, refused = topicOf(r.URL.Path, settings.Topics); refused != nil {
		return nil, refused
	}
	if r.Method != http.MethodPost && r.Method != http.MethodPut {
		return nil, refuse(http.StatusMethodNotAllowed, "method not allowed: use POST or PUT")
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "invalid query string: URL-encode its values")
	}
	q = &envelope{maxBytes: settings.MaxBodyBytes, allDeclared: settings.Declared}
	if q.ignored, refused = foreignParameters(query); refused != nil {
		return nil, refused
	}
	if query.Has("key") {
		p.RecordKey = []byte(query.Get("key"))
	}
	if len(p.RecordKey) > maxRecordKey {
		return nil, refuse(http.StatusBadRequest, "the key parameter is too long: the limit is %d bytes", maxRecordKey)
	}
	named := format(strings.ToLower(query.Get("format")))
	if !slices.Contains([]format{"", formatLines, formatJSON, formatCSV, formatTSV, formatRaw}, named) {
		return nil, refuse(http.StatusBadRequest, "unknown format %s: use lines, json, csv, tsv or raw", forSender(string(named)))
	}
	q.declaration = declarationOf(r.Header, named, format(settings.Format))
	refused = q.chooseReading(settings.CSVObjects)
	p.Headers = keptHeaders(r, settings, q)
	return q, refused
}

// chooseReading sets how and asDeclared. objects may be nil.
func (q *envelope) chooseReading(objects *CSVObjects) (refused *refusal) {
	q.asDeclared = true
	switch {
	case objects != nil && q.declaresTable():
		q.how, refused = objects.reading(&q.declaration)
	case q.allDeclared, q.named.isTable(): // no client of 0.3 names csv or tsv
		q.how, refused = q.declared()
	default:
		q.asDeclared = false
		q.how, refused = q.simple()
	}
	return refused
}

func topicOf(path string, topics []string) (string, *refusal) {
	topic, named := strings.CutPrefix(strings.TrimSuffix(path, "/"), "/topics/")
	switch {
	case path == "/" && len(topics) == 1:
		return topics[0], nil
	case named && slices.Contains(topics, topic):
		return topic, nil
	case namesPartition(path):
		return "", refuse(http.StatusNotFound, "clients cannot choose a partition: send the request to /topics/NAME")
	case strings.HasPrefix(strings.TrimPrefix(path, "/kafka"), "/v3/clusters"):
		return "", refuse(http.StatusNotFound, "version 3 of the REST Proxy API is not supported: send the request to /topics/NAME")
	}
	return "", refuse(http.StatusNotFound, "unknown topic: send the request to /topics/NAME, where NAME is one of %s", strings.Join(topics, ", "))
}

// namesPartition recognizes the REST Proxy's path /topics/NAME/partitions/N.
func namesPartition(path string) bool {
	_, rest, _ := strings.Cut(strings.TrimPrefix(path, "/topics/"), "/")
	return strings.HasPrefix(rest, "partitions/")
}

// foreignParameters names the sender's own parameters. It refuses one that seems meant for us.
func foreignParameters(query url.Values) (names []string, _ *refusal) {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if name == "key" || name == "format" {
			if len(query[name]) > 1 {
				return nil, refuse(http.StatusBadRequest, "the %s parameter is specified more than once", name)
			}
		} else if meant := meantBy(name); meant != "" {
			return nil, refuse(http.StatusBadRequest, "the parameter %.40q would have no effect: use %s instead, or rename the parameter", name, meant)
		} else if strings.Trim(query.Get(name), "=") != "" && len(names) < maxIgnored {
			// A bare word may be a secret.
			names = append(names, fmt.Sprintf("%.40s", name))
		}
	}
	return names, nil
}

// meantBy returns what the name of a parameter nearly is, or "".
func meantBy(name string) string {
	name = strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
	switch {
	case withinOneSlip(name, "key"), name == "recordkey", name == "partitionkey":
		return "?key="
	case withinOneSlip(name, "format"):
		return "?format="
	case name == "idempotencykey":
		return "the Idempotency-Key header"
	case name == "header":
		return "Content-Type: text/csv; header=present"
	}
	return ""
}

// withinOneSlip allows one added, missing or wrong letter, or two neighbours that are swapped.
func withinOneSlip(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return (len(a) <= 1 && len(b) <= 1) || (len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0])
}

// idempotencyKey returns the key, or "" if there is none. It may stand in double quotes.
func idempotencyKey(header http.Header) (string, *refusal) {
	keys := header.Values("Idempotency-Key")
	if len(keys) == 0 {
		return "", nil
	}
	key := keys[0]
	if len(key) >= 2 && key[0] == '"' && key[len(key)-1] == '"' {
		key = key[1 : len(key)-1]
	}
	if len(keys) > 1 || key == "" || len(key) > maxKey {
		return "", refuse(http.StatusBadRequest, "invalid Idempotency-Key: send the header once, with a value of 1 to %d bytes", maxKey)
	}
	return key, nil
}
