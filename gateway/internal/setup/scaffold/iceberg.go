package scaffold

import (
	"cmp"
	"net/url"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

const (
	kindIceberg = "iceberg"
	icebergForm = "iceberg:https://CLIENT:SECRET@HOST/PATH?warehouse=NAME&namespace=NAME"
)

// icebergCatalog reads the URL of a REST catalog. Its user and password are the credentials of OAuth.
func icebergCatalog(address, sink string) (destination, error) {
	d := destination{kind: kindIceberg}
	public, clientSecret, hasSecret := cutPassword(address)
	u, err := url.Parse(public)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.Fragment != "" {
		return d, usage("invalid --to: expected the URL of a REST catalog, as in %s", icebergForm)
	}
	query, err := url.ParseQuery(u.RawQuery)
	warehouse, client := query.Get("warehouse"), u.User
	d.namespace = cmp.Or(query.Get("namespace"), "default")
	query.Del("warehouse")
	query.Del("namespace")
	switch {
	case err != nil || len(query) > 0:
		return d, usage("invalid --to: this destination accepts only these URL parameters: warehouse, namespace")
	case client != nil && !hasSecret:
		return d, usage("invalid --to: OAuth requires both a client and its percent-encoded secret, as in %s", icebergForm)
	}
	u.User, u.RawQuery = nil, ""
	d.place, d.keys = "the Iceberg catalog "+u.String(), []tomldoc.Entry{tomldoc.Text("catalog", u.String())}
	if warehouse != "" {
		d.keys = append(d.keys, tomldoc.Text("warehouse", warehouse))
	}
	if client != nil {
		stored := tomldoc.Text("clientSecret", clientSecret)
		if reference.FindString(clientSecret) != clientSecret {
			d.secrets = []file{secret(sink+".secret", clientSecret)}
			stored = d.secrets[0].reference("clientSecret")
		}
		d.keys = append(d.keys, tomldoc.Inline("oauth", tomldoc.Text("clientID", client.Username()), stored))
	}
	return d, nil
}

// qualified adds the namespace to a table's name, unless the text before any placeholder has one.
func (d destination) qualified(table string) string {
	if literal, _, _ := strings.Cut(table, "{"); d.namespace == "" || strings.Contains(literal, ".") {
		return table
	}
	return d.namespace + "." + table
}
