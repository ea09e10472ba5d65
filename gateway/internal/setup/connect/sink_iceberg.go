package connect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

const defaultCommitMillis = 300_000

// iceberg returns a sink for each listed table, or one for the tables that a field names.
func (p *pipeline) iceberg() (all []sink) {
	s, tables := p.under("iceberg.tables."), p.list("iceberg.tables")
	p.skipsDeletes = true
	p.noteIcebergDifferences(s)
	route := p.routeValue(s)
	if s.flag("dynamic-enabled", false) {
		s.required("route-field")
		p.require(route + " != nil")
		parts := "split(lower(" + route + `), ".", 2)`
		s.notef("A record is refused if the table that it names is in a nested namespace, or is missing and may not be created. The connector skipped records for missing tables.")
		// A slash refuses the record, whereas a dot would become an underscore.
		return []sink{p.icebergSink("{"+parts+"[0]}.{replace("+parts+`[1], ".", "/")}`, s)}
	}
	if len(tables) == 0 {
		p.refuse("iceberg.tables", "is required")
	}
	common := slices.Clone(p.conditions)
	for _, table := range tables {
		own := p.under("iceberg.table." + table + ".")
		if p.conditions = slices.Clone(common); route != "" {
			p.require(route + " != nil && " + route + " matches " + quote(whole(own.compile("route-regex", own.required("route-regex"))).String()))
		}
		out := p.icebergSink(table, own)
		if len(tables) > 1 {
			out.suffix = table
		}
		all = append(all, out)
	}
	return all
}

// routeValue returns the expression for the field that selects a table, or "".
func (p *pipeline) routeValue(s settings) string {
	name := s.text("route-field")
	if name == "" {
		return ""
	}
	path := strings.Split(name, ".")
	f := p.row.find(s, "route-field", path[0])
	if f == nil || (len(path) > 1 && f.isComputed) {
		s.refuse("route-field", "the records have no such field after the transforms")
		return "nil"
	}
	if p.writesDocuments() {
		p.require("value != nil")
	} else if !p.isUnwrapped {
		p.require(`op != "d"`)
	}
	if len(path) > 1 {
		return p.originalValue(slices.Concat(f.path, path[1:]), nil).call("string(X)", textKind).String()
	}
	return "string(" + f.value.String() + ")"
}

// partitionField matches an item of a list whose items may have commas in parentheses.
var partitionField = regexp.MustCompile(`[^,(\s]+(\s*\([^)]*\))?`)

// widthLast matches bucket(COLUMN, N) and truncate(COLUMN, N).
var widthLast = regexp.MustCompile(`^(bucket|truncate)\s*\(\s*([^,]+?)\s*,\s*(\d+)\s*\)$`)

// icebergSink takes the settings of the one table, if it is listed.
func (p *pipeline) icebergSink(table string, own settings) sink {
	s := p.under("iceberg.tables.")
	out := sink{kind: "iceberg", keys: p.catalog(p.under("iceberg.catalog."))}
	out.general.add(gatherFor(p.number("iceberg.control.commit.interval-ms", defaultCommitMillis)), withoutAudit())
	out.keys.text("table", table)
	creates := s.flag("auto-create-enabled", false)
	out.keys.add(tomldoc.Bool("create", creates), tomldoc.Bool("addColumns", s.flag("evolve-schema-enabled", false)))
	if creates {
		var fields []string
		for _, item := range partitionField.FindAllString(cmp.Or(own.text("partition-by"), s.text("default-partition-by")), -1) {
			fields = append(fields, widthLast.ReplaceAllString(item, "$1($3, $2)"))
		}
		out.keys.list("partitionBy", fields)
		var properties entries
		for _, name := range s.under("auto-create-props.").keys() {
			properties.text(tomldoc.Key(name), s.text("auto-create-props."+name))
		}
		out.keys.table("properties", properties)
	}
	if codec := "write-props.write.parquet.compression-codec"; s.has(codec) {
		out.keys.text("compression", strings.Replace(s.choice(codec, "zstd", "snappy", "gzip", "uncompressed"), "uncompressed", "none", 1))
	}
	out.mapping = p.mapping(target{timestampType: "timestamp"})
	return out
}

func (p *pipeline) catalog(s settings) (keys entries) {
	if s.text("type") != "rest" && s.text("catalog-impl") != "org.apache.iceberg.rest.RESTCatalog" {
		s.refuse("type", "Forebay needs a REST catalog. Glue, Nessie and S3 Tables have REST endpoints: import a copy of the settings with type=rest and that uri")
		return nil
	}
	keys.text("catalog", s.required("uri"))
	keys.text("warehouse", s.text("warehouse"))
	keys.text("token", p.secret(s, "token", "catalog-token"))
	var oauth, signing, headers, store entries
	if s.has("credential") {
		client, secret := p.login(s, "credential", "catalog")
		if secret == "" {
			s.refuse("credential", "must have the form CLIENT:SECRET")
		}
		oauth.text("clientID", client)
		oauth.text("clientSecret", secret)
		oauth.text("tokenURL", s.text("oauth2-server-uri"))
		oauth.list("scopes", strings.Fields(cmp.Or(s.text("scope"), "catalog")))
		oauth.text("audience", s.text("audience"))
	}
	keys.table("oauth", oauth)
	if s.flag("rest.sigv4-enabled", false) || s.choice("rest.auth.type", "oauth2", "sigv4", "none") == "sigv4" {
		signing.text("service", cmp.Or(s.text("rest.signing-name"), "execute-api"))
		signing.text("region", s.text("rest.signing-region"))
	}
	keys.table("sigv4", signing)
	for _, name := range s.under("header.").keys() {
		if !strings.EqualFold(name, "X-Iceberg-Access-Delegation") {
			headers.text(tomldoc.Key(name), p.secret(s, "header."+name, "catalog-header"))
		}
	}
	keys.table("headers", headers)
	store.text("endpoint", s.text("s3.endpoint"))
	store.text("region", s.text("client.region"))
	if s.flag("s3.path-style-access", false) {
		store.text("addressingStyle", "path")
	}
	store.text("accessKey", p.secret(s, "s3.access-key-id", "access-key"))
	store.text("secretKey", p.secret(s, "s3.secret-access-key", "secret-key"))
	store.text("sessionToken", p.secret(s, "s3.session-token", "session-token"))
	keys.table("s3", store)
	return keys
}

func (p *pipeline) noteIcebergDifferences(s settings) {
	if !p.value.hasFields() {
		p.refuse("value.converter", "the connector requires a converter that gives fields")
	}
	p.noteOperationColumn()
	s.notef("A value that does not fit its Iceberg column is refused or kept in a further column, whereas the connector forced it into the column's type.")
	if s.flag("auto-create-enabled", false) || s.flag("evolve-schema-enabled", false) {
		s.notef("Existing Iceberg columns keep their types. For new ones, Forebay chooses its own: without a schema, decimal(38,18) for fractions and timestamptz for times in text; " +
			"and for a nested field of JSON, text with JSON. A new table also has the columns _topic, _kafka_partition and _offset.")
	}
	if p.isUnwrapped && s.flag("evolve-schema-enabled", false) {
		s.notef("Forebay adds the columns _op and _offset to an Iceberg table of change events.")
	}
}
