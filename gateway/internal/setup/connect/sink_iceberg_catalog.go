package connect

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

var catalogTypes = map[string]string{
	"org.apache.iceberg.rest.RESTCatalog": "rest", "org.apache.iceberg.aws.glue.GlueCatalog": "glue", "org.apache.iceberg.nessie.NessieCatalog": "nessie",
}

// catalog translates the properties of Iceberg's client. Glue and Nessie serve the same tables through a REST API.
func (p *pipeline) catalog(s settings) entries {
	key, kind := "type", strings.ToLower(s.text("type"))
	if class := s.text("catalog-impl"); class != "" {
		key, kind = "catalog-impl", catalogTypes[class]
	}
	if provider := s.awsProvider("client.credentials-provider"); provider != "" {
		s.refuse("client.credentials-provider", "%s has no equivalent: give Forebay its credentials through the environment%s", provider, s.howToIgnore("client.credentials-provider"))
	}
	s.noteProxy("http-client.proxy-endpoint", "")
	switch kind {
	case "rest":
		return slices.Concat(p.restCatalog(s), p.tableStorage(s))
	case "glue":
		return slices.Concat(p.glueCatalog(s), p.tableStorage(s))
	case "nessie":
		return slices.Concat(p.nessieCatalog(s), p.tableStorage(s))
	}
	s.refuse(key, "Forebay needs a catalog with Iceberg's REST API. If a REST server serves the same tables, import a copy of the settings with type=rest and its uri")
	return nil
}

func (p *pipeline) restCatalog(s settings) (keys entries) {
	keys.text("catalog", p.requiredURL(s, "uri", "catalog-"))
	keys.text("warehouse", s.text("warehouse"))
	keys.text("token", p.secret(s, "token", "catalog-token"))
	var oauth, headers entries
	if s.has("credential") {
		client, secret := p.login(s, "credential", "catalog")
		if secret == "" {
			s.refuse("credential", "must have the form CLIENT:SECRET")
		}
		oauth.text("clientID", client)
		oauth.text("clientSecret", secret)
		oauth.text("tokenURL", p.url(s, "oauth2-server-uri", "catalog-token-"))
		oauth.list("scopes", strings.Fields(cmp.Or(s.text("scope"), "catalog")))
		oauth.text("audience", s.text("audience"))
	}
	keys.table("oauth", oauth)
	if s.flag("rest.sigv4-enabled", false) || s.choice("rest.auth.type", "oauth2", "sigv4", "none") == "sigv4" {
		signing := entries{tomldoc.Text("service", cmp.Or(s.text("rest.signing-name"), "execute-api"))}
		signing.text("region", cmp.Or(s.text("rest.signing-region"), s.text("client.region")))
		signing.text("accessKey", p.secret(s, "rest.access-key-id", "access-key"))
		signing.text("secretKey", p.secret(s, "rest.secret-access-key", "secret-key"))
		signing.text("sessionToken", p.secret(s, "rest.session-token", "session-token"))
		keys.table("sigv4", signing)
	}
	for _, name := range s.under("header.").keys() {
		if !strings.EqualFold(name, "X-Iceberg-Access-Delegation") {
			headers.text(tomldoc.Key(name), p.secret(s, "header."+name, "catalog-header"))
		}
	}
	keys.table("headers", headers)
	return keys
}

func (p *pipeline) glueCatalog(s settings) (keys entries) {
	orVariable := func(value, variable string) string {
		if value == "" {
			s.notef("Set the environment variable %s for Glue's REST endpoint.", variable)
		}
		return cmp.Or(value, "${env:"+variable+"}")
	}
	region := orVariable(cmp.Or(s.text("client.assume-role.region"), s.text("client.region")), "AWS_REGION")
	keys.text("catalog", strings.TrimRight(cmp.Or(s.text("glue.endpoint"), "https://glue."+region+".amazonaws.com"), "/")+"/iceberg")
	keys.text("warehouse", orVariable(s.text("glue.id"), "AWS_ACCOUNT_ID"))
	keys.table("sigv4", append(entries{tomldoc.Text("service", "glue"), tomldoc.Text("region", region)}, p.assumedRole(s)...))
	keys.text("accessDelegation", "none")
	s.notef("Forebay reaches the same tables through Glue's Iceberg REST endpoint, which also requires the permission glue:GetCatalog. " +
		"It creates a table only in a database that has a location, unless you set the sink's location.")
	return keys
}

var nessieAPI = regexp.MustCompile(`/api(/v[12])?/?$`)

func (p *pipeline) nessieCatalog(s settings) (keys entries) {
	address := p.requiredURL(s, "uri", "catalog-")
	if !nessieAPI.MatchString(address) {
		s.refuse("uri", "does not end in /api/v1 or /api/v2, so the import cannot derive the address of Nessie's Iceberg REST API")
	}
	address = nessieAPI.ReplaceAllString(address, "/iceberg")
	if branch := s.text("ref"); branch != "" {
		address += "/" + url.PathEscape(branch)
	}
	keys.text("catalog", address)
	if s.choice("authentication.type", "NONE", "BEARER") == "BEARER" || !s.has("authentication.type") {
		keys.text("token", p.secret(s, "authentication.token", "catalog-token"))
	}
	s.notef("Forebay reaches the same tables through Nessie's Iceberg REST API, so the Nessie server needs a warehouse and access to its storage (nessie.catalog.*).")
	return keys
}

// assumedRole applies only if the client's factory is the one that assumes roles.
func (p *pipeline) assumedRole(s settings) (keys entries) {
	if strings.HasSuffix(s.text("client.factory"), ".AssumeRoleAwsClientFactory") {
		keys.text("roleARN", s.required("client.assume-role.arn"))
		keys.text("externalId", p.secret(s, "client.assume-role.external-id", "external-id"))
	}
	return keys
}

func (p *pipeline) tableStorage(s settings) (keys entries) {
	if hadoop := p.under("iceberg.hadoop.fs.s3a."); strings.HasSuffix(s.text("io-impl"), ".HadoopFileIO") {
		for _, key := range hadoop.keys() {
			hadoop.refuse(key, "configure the storage in the sink's own keys instead%s", hadoop.howToIgnore(key))
		}
	}
	var s3, gcs, azure entries
	s3.text("endpoint", p.url(s, "s3.endpoint", "store-"))
	s3.text("region", s.text("client.region"))
	if s.flag("s3.path-style-access", false) {
		s3.text("addressingStyle", "path")
	}
	s3.text("accessKey", p.secret(s, "s3.access-key-id", "access-key"))
	s3.text("secretKey", p.secret(s, "s3.secret-access-key", "secret-key"))
	s3.text("sessionToken", p.secret(s, "s3.session-token", "session-token"))
	s3.add(p.assumedRole(s)...)
	if encryption := s.choice("s3.sse.type", "none", "s3", "kms"); encryption != "none" {
		s3.text("encryption", encryption)
		if encryption == "kms" {
			s3.text("kmsKey", s.text("s3.sse.key"))
		}
	}
	s3.text("storageClass", s.text("s3.write.storage-class"))
	gcs.text("endpoint", s.text("gcs.service.host"))
	if s.flag("gcs.no-auth", false) {
		gcs.add(tomldoc.Bool("anonymous", true))
	}
	azure.text("accountKey", p.secret(s, "adls.auth.shared-key.account.key", "account-key"))
	keys.table("s3", s3)
	keys.table("gcs", gcs)
	keys.table("azure", azure)
	return keys
}
