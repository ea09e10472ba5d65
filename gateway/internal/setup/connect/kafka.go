package connect

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// source is what a connector consumes.
type source struct {
	topics         []string
	pattern, group string
	// isGroupGuessed is true if the group follows from a name that the connector's file does not state.
	isGroupGuessed bool
	// access has the brokers and the authentication, and options the other keys.
	access, options entries
}

func (s source) table(name string) tomldoc.Table {
	var keys entries
	keys.list("topics", s.topics)
	keys.text("topicsPattern", s.pattern)
	reason := "the connector's group, whose offsets the first start takes over"
	if s.isGroupGuessed {
		reason = "GUESSED: this must be " + reason
	}
	keys.add(tomldoc.Text("group", s.group).Because(reason))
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
	if consumer.text("group.id") == "" || t.family.groupOf != nil {
		s.isGroupGuessed = t.of.guessedFrom != ""
		t.checkName()
	}
	t.noteOrigin()
	if consumer.choice("auto.offset.reset", "earliest", "latest", "none") == "latest" {
		s.options.text("startFrom", "latest")
	}
	if level := consumer.choice("isolation.level", "read_uncommitted", "read_committed"); level != "read_committed" {
		s.options.add(tomldoc.Text("isolationLevel", level).Because("as in Connect; remove it to skip aborted transactions"))
	}
	return s
}

// checkName is for a connector whose name decides its group. With a wrong group, nothing fails.
func (t *translation) checkName() {
	replacePlaceholders(t.of.Name, func(f found) string {
		if t.isPlaceholder("name", f) {
			t.refuse("name", "is a placeholder, so the consumer group is unknown: pass the file as NAME=FILE")
		}
		return ""
	})
	if t.of.guessedFrom != "" {
		t.notef("THE NAME IS A GUESS, because %s does not state it. If Connect has another name for this connector, Forebay joins the wrong consumer group, "+
			"and delivers records again or skips them. Compare the name with GET /connectors, and if it differs, import the connector again as NAME=%[1]s.", t.of.guessedFrom)
	}
}

func (t *translation) noteOrigin() {
	for _, note := range slices.Concat(t.of.notes, t.Worker.notes) {
		t.notef("%s", note)
	}
	if own, given := t.of.cluster, t.Worker.cluster; own != "" && given != "" && own != given {
		t.notef("The connector belongs to the KafkaConnect %q, but its brokers and default converters were taken from %q. Check that they are the same.", own, given)
	}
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
		if len(brokers) > 0 {
			break
		}
		if _, unresolved := s.resolve("bootstrap.servers"); unresolved != "" {
			s.refuse("bootstrap.servers", "cannot resolve %s on this machine: pass --brokers", unresolved)
		}
		brokers = s.list("bootstrap.servers")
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
	switch store := "ssl.truststore.location"; {
	case t.CA != "":
		keys.text("ca", t.CA)
	case c.pem("ssl.truststore.certificates") != "":
		keys.text("ca", t.storePEM("ca.pem", c.pem("ssl.truststore.certificates")))
	case c.text(store) != "" && !strings.EqualFold(c.text("ssl.truststore.type"), "PEM"):
		c.refuse(store, "Forebay cannot read a Java trust store: export it with `keytool -list -rfc -keystore %s > ca.pem`, and pass --kafka-ca ca.pem", c.text(store))
	default:
		keys.text("ca", c.text(store))
	}
	switch store := c.text("ssl.keystore.location"); {
	case c.pem("ssl.keystore.key") != "":
		keys.text("cert", t.storePEM("cert.pem", c.pem("ssl.keystore.certificate.chain")))
		keys.text("key", t.storePEM("key.pem", c.pem("ssl.keystore.key")))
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

// pem returns certificates or a key, which cannot become a variable because the configuration names their file.
func (c client) pem(key string) string {
	_, unresolved := c.of(key).resolve(key)
	if parts := providerReference.FindStringSubmatch(unresolved); parts != nil && parts[1] == "secrets" && !c.override.has(key) && c.worker.of.cluster != "" {
		c.refuse(key, "is in the Kubernetes Secret %s: pass the output of `kubectl get kafkaconnect/%s secret/%[1]s -o yaml` with --connect-worker, "+
			"and list all Secrets that spec.tls and spec.authentication name", parts[2], c.worker.of.cluster)
	}
	return c.text(key)
}

var pemBoundary = regexp.MustCompile(`\s*(-----(BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// storePEM returns the name of a file. It restores the line breaks that a properties file removes.
func (t *translation) storePEM(what, text string) string {
	return t.storeFile(what, strings.TrimSpace(pemBoundary.ReplaceAllString(text, "\n$1\n")))
}

const jaasConfig, tokenEndpoint = "sasl.jaas.config", "sasl.oauthbearer.token.endpoint.url"

// jaasOption matches NAME="VALUE", NAME='VALUE' and NAME=VALUE.
var jaasOption = regexp.MustCompile(`([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|((?:` + templateForm + `|<[^<>]*>|[^\s;])+))`)

// jaasOf returns the options of a login module as settings.
func jaasOf(c client) settings {
	s := c.of(jaasConfig)
	options := Connector{Name: s.of.Name, Settings: map[string]string{}}
	line, isResolved := s.resolveSecret(s.raw(jaasConfig))
	if !isResolved || line == s.raw(jaasConfig) { // each option resolves its own references
		line, options.IsLocal = s.raw(jaasConfig), s.of.IsLocal
	}
	prefix := s.prefix + jaasConfig + ": "
	if rest := jaasOption.ReplaceAllString(line, ""); placeholder.MatchString(rest) {
		for _, name := range []string{"username", "password", "clientId", "clientSecret"} {
			options.Settings[prefix+name] = "[hidden]"
		}
	}
	for _, m := range jaasOption.FindAllStringSubmatch(line, -1) {
		options.Settings[prefix+m[1]] = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`).Replace(m[2] + m[3] + m[4])
	}
	return settings{account: s.account, of: &options, prefix: prefix}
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
	s := c.of(tokenEndpoint)
	address := t.requiredURL(s, tokenEndpoint, "kafka-token-")
	if path, isFile := strings.CutPrefix(address, "file:"); isFile {
		if !s.of.IsLocal {
			s.refuse(tokenEndpoint, "a worker's response may not name a local file to send as a token: save the connector's settings, and import that file")
		}
		keys.text("tokenFile", "/"+strings.TrimLeft(path, "/"))
	} else {
		if jaas.raw("clientId") == "" {
			jaas.refuse("clientId", "is required")
		}
		keys.text("tokenURL", address)
		keys.text("clientID", t.identity(jaas, "clientId", "kafka-client"))
		keys.text("audience", jaas.text("audience"))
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
