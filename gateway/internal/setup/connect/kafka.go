package connect

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// source is what a connector consumes.
type source struct {
	topics         []string
	pattern, group string
	// access has the brokers and the authentication, and options the other keys.
	access, options entries
}

func (s source) table(name string) tomldoc.Table {
	var keys entries
	keys.list("topics", s.topics)
	keys.text("topicsPattern", s.pattern)
	keys.add(tomldoc.Text("group", s.group).Because("the connector's group, whose offsets the first start takes over"))
	return tomldoc.Table{Name: "receivers." + name + ".kafka", Entries: append(append(keys, s.access...), s.options...)}
}

// client finds the settings of a consumer or a producer, among those of the connector and the worker.
type client struct{ override, worker settings }

func (t *translation) clientOf(role string) client {
	return client{t.under(role + ".override."), t.worker.under(role + ".")}
}

// of returns the settings that decide a key.
func (c client) of(key string) settings {
	if c.override.has(key) {
		return c.override
	}
	return c.worker
}

func (c client) text(key string) string { return c.of(key).text(key) }

func (c client) choice(key string, supported ...string) string {
	return c.of(key).choice(key, supported...)
}

func (c client) refuse(key, format string, args ...any) { c.of(key).refuse(key, format, args...) }

func (t *translation) readSource() source {
	consumer := t.clientOf("consumer")
	s := source{topics: t.list("topics"), pattern: t.text("topics.regex"), access: t.access(consumer)}
	if (len(s.topics) == 0) == (s.pattern == "") {
		t.refuse("topics", "exactly one of topics and topics.regex is required")
	}
	t.compile("topics.regex", s.pattern)
	s.group = cmp.Or(consumer.text("group.id"), "connect-"+t.of.Name)
	if consumer.choice("auto.offset.reset", "earliest", "latest", "none") == "latest" {
		s.options.text("startFrom", "latest")
	}
	if level := consumer.choice("isolation.level", "read_uncommitted", "read_committed"); level != "read_committed" {
		s.options.add(tomldoc.Text("isolationLevel", level).Because("as in Connect; remove it to skip aborted transactions"))
	}
	return s
}

// compile refuses a Java expression that Go does not understand, and then returns one that matches nothing.
func (s settings) compile(key, pattern string) *regexp.Regexp {
	compiled, err := regexp.Compile(pattern)
	if err == nil && strings.Contains(pattern, "&&") {
		err = fmt.Errorf("%s intersects character classes", pattern)
	}
	if err != nil {
		s.refuse(key, "Forebay's regular expressions do not support this: %v", err)
		return regexp.MustCompile(`[^\x00-\x{10FFFF}]`)
	}
	return compiled
}

// access returns the keys with which a receiver or a Kafka sink connects.
func (t *translation) access(c client) (keys entries) {
	brokers := t.Brokers
	for _, s := range []settings{c.of("bootstrap.servers"), t.worker} {
		if len(brokers) == 0 {
			brokers = s.list("bootstrap.servers")
		}
	}
	if len(brokers) == 0 {
		t.worker.refuse("bootstrap.servers", "is unknown: pass --connect-worker FILE or --brokers")
	}
	var addresses []string
	for _, broker := range brokers {
		addresses = append(addresses, broker[strings.LastIndex(broker, "/")+1:]) // without a listener's name
	}
	keys.list("brokers", addresses)
	protocol := c.choice("security.protocol", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
	if t.TLS || t.CA != "" || strings.HasSuffix(protocol, "SSL") {
		keys.add(t.tlsOf(c))
	}
	if t.SASL != nil {
		keys.add(*t.SASL)
	} else if strings.HasPrefix(protocol, "SASL") {
		keys.table("sasl", t.saslOf(c, addresses))
	}
	return keys
}

// tlsOf lets the flags replace only the trust store, because they have no client certificate.
func (t *translation) tlsOf(c client) tomldoc.Entry {
	var keys entries
	switch store := c.text("ssl.truststore.location"); {
	case t.CA != "":
		keys.text("ca", t.CA)
	case c.text("ssl.truststore.certificates") != "":
		keys.text("ca", t.storePEM("ca.pem", c.text("ssl.truststore.certificates")))
	case store != "" && !strings.EqualFold(c.text("ssl.truststore.type"), "PEM"):
		c.refuse("ssl.truststore.location", "Forebay cannot read a Java trust store: export it with `keytool -list -rfc -keystore %s > ca.pem`, and pass --kafka-ca ca.pem", store)
	default:
		keys.text("ca", store)
	}
	switch store := c.text("ssl.keystore.location"); {
	case c.text("ssl.keystore.key") != "":
		keys.text("cert", t.storePEM("cert.pem", c.text("ssl.keystore.certificate.chain")))
		keys.text("key", t.storePEM("key.pem", c.text("ssl.keystore.key")))
	case store != "" && !strings.EqualFold(c.text("ssl.keystore.type"), "PEM"):
		c.refuse("ssl.keystore.location", "Forebay cannot read a Java key store: convert it to one PEM file with an unencrypted key, and import a copy of the settings with that file and ssl.keystore.type=PEM")
	default:
		keys.text("cert", store)
		keys.text("key", store)
	}
	if key := "ssl.endpoint.identification.algorithm"; c.of(key).has(key) && c.text(key) == "" {
		c.of(key).notef("Forebay verifies the brokers' host names, although %s turns that off. If their certificates have another name, set tls.serverName.", key)
	}
	return tomldoc.Inline("tls", keys...)
}

var pemBoundary = regexp.MustCompile(`\s*(-----(BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// storePEM returns the name of a file. It restores the line breaks that a properties file removes.
func (t *translation) storePEM(what, text string) string {
	return t.storeFile(what, strings.TrimSpace(pemBoundary.ReplaceAllString(text, "\n$1\n")))
}

// jaasOption matches NAME="VALUE", NAME='VALUE' and NAME=VALUE.
var jaasOption = regexp.MustCompile(`([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;]+))`)

// jaasOf returns the options of a login module as settings.
func jaasOf(c client) settings {
	const key = "sasl.jaas.config"
	s := c.of(key)
	line, unresolved := s.resolve(key)
	if unresolved != "" { // perhaps only the password is a reference
		line = s.raw(key)
	}
	options := Connector{Settings: map[string]string{}}
	for _, m := range jaasOption.FindAllStringSubmatch(line, -1) {
		options.Settings[s.prefix+key+": "+m[1]] = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`).Replace(m[2] + m[3] + m[4])
	}
	return settings{account: s.account, of: &options, prefix: s.prefix + key + ": "}
}

var mskRegion = regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-\d)\.amazonaws\.com`)

func (t *translation) saslOf(c client, brokers []string) (keys entries) {
	mechanism, jaas := c.choice("sasl.mechanism", "GSSAPI", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM"), jaasOf(c)
	keys.text("mechanism", mechanism)
	var inner entries
	switch mechanism {
	case "GSSAPI":
		keys.text("user", jaas.required("principal"))
		inner.text("keytab", jaas.required("keyTab"))
		inner.text("serviceName", cmp.Or(c.text("sasl.kerberos.service.name"), jaas.text("serviceName")))
		keys.table("kerberos", inner)
	case "OAUTHBEARER":
		keys.table("oauth", t.oauthOf(c, jaas))
	case "AWS_MSK_IAM":
		if m := mskRegion.FindStringSubmatch(strings.Join(brokers, ",")); m != nil {
			inner.text("region", m[1])
		}
		inner.text("profile", jaas.text("awsProfileName"))
		inner.text("roleARN", jaas.text("awsRoleArn"))
		inner.text("externalId", t.secret(jaas, "awsRoleExternalId", "kafka-external-id"))
		keys.table("aws", inner)
	default:
		if !jaas.has("username") {
			jaas.refuse("username", "is unknown: pass --kafka-user")
		}
		keys.text("user", t.identity(jaas, "username", "kafka-user"))
		keys.text("password", t.secret(jaas, "password", "kafka-password"))
	}
	return keys
}

func (t *translation) oauthOf(c client, jaas settings) (keys entries) {
	const endpoint = "sasl.oauthbearer.token.endpoint.url"
	address := c.of(endpoint).required(endpoint)
	if path, isFile := strings.CutPrefix(address, "file:"); isFile {
		keys.text("tokenFile", "/"+strings.TrimLeft(path, "/"))
	} else {
		keys.text("tokenURL", address)
		keys.text("clientID", jaas.required("clientId"))
		keys.text("clientSecret", t.secret(jaas, "clientSecret", "kafka-secret"))
		keys.list("scopes", strings.Fields(jaas.text("scope")))
	}
	var extensions entries
	for _, name := range jaas.under("extension_").keys() {
		extensions.text(tomldoc.Key(name), jaas.text("extension_"+name))
	}
	keys.table("extensions", extensions)
	return keys
}

// readErrorHandling never drops records, because Forebay may refuse some that the connector would have written.
func (t *translation) readErrorHandling() {
	if t.choice("errors.tolerance", "none", "all") == "none" {
		t.policy = tomldoc.Text("refused", "block").Because("errors.tolerance=none")
		return
	}
	topic := t.text("errors.deadletterqueue.topic.name")
	if topic == "" {
		t.policy = tomldoc.Text("refused", "park").Because("errors.tolerance=all; see `forebay parked list`")
		t.notef(`Records that cannot be written are parked in Forebay's log, whereas the connector discarded them. To discard them, set refused = "drop".`)
		return
	}
	keys := t.access(t.clientOf("producer"))
	keys.text("topic", topic)
	keys.add(tomldoc.Bool("create", true), tomldoc.Literal("partitions", "1"))
	keys.add(tomldoc.Literal("replicas", fmt.Sprint(t.number("errors.deadletterqueue.topic.replication.factor", 3))))
	name := t.sharedName("dlq_"+topic, keys[:1])
	t.policy = tomldoc.Text("refused", "sink:"+name)
	t.deadLetters = tomldoc.Document{{Name: "sinks." + name + ".kafka", Entries: keys, Comment: "This sink receives only dead letters."}}
	t.notef("Dead letters have the headers forebay.error.* instead of __connect.errors.*, and are written in Kafka transactions, which requires further ACLs.")
	if t.flag("errors.deadletterqueue.context.headers.enable", false) {
		t.deadLetters[0].Add(tomldoc.Bool("originHeaders", true))
	}
}
