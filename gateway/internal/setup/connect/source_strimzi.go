package connect

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math"
	"path"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// kindOf returns the kind of a Kubernetes resource, or "".
func kindOf(t *tree) string { return t.at("kind").text() }

func strimziConnector(resource *tree) (Connector, error) {
	spec := resource.at("spec")
	c := Connector{Name: resource.at("metadata", "name").text(), cluster: resource.at("metadata", "labels", "strimzi.io/cluster").text()}
	settings, err := spec.at("config").settings(strimziText)
	switch {
	case err != nil:
		return c, fmt.Errorf("KafkaConnector %q: %w", c.Name, err)
	case spec.at("class").text() == "":
		return c, fmt.Errorf("KafkaConnector %q: spec.class is missing", c.Name)
	case spec.at("config").keys() == nil:
		return c, fmt.Errorf("KafkaConnector %q: spec.config has no settings: check its indentation", c.Name)
	}
	// Strimzi ignores these keys in spec.config.
	delete(settings, "name")
	settings["connector.class"] = spec.at("class").text()
	if tasks := spec.at("tasksMax"); tasks != nil {
		settings["tasks.max"] = strimziText(tasks)
	}
	c.Settings = settings
	c.notes = []string{"Stop the connector by setting spec.state to stopped in its KafkaConnector, because Strimzi resumes a connector that was stopped through the REST API."}
	return c, nil
}

// These are the booleans of YAML 1.1, which kubectl reads.
var (
	yamlTrue  = regexp.MustCompile(`^(y|Y|yes|Yes|YES|on|On|ON|true|True|TRUE)$`)
	yamlFalse = regexp.MustCompile(`^(n|N|no|No|NO|off|Off|OFF|false|False|FALSE)$`)
)

// strimziText returns what Connect receives for a scalar, after Kubernetes has stored it as JSON and Strimzi has
// converted it to text. For example, 1.0 becomes 1, and 010 becomes 8.
func strimziText(t *tree) string {
	node := yaml.Node{Kind: yaml.ScalarNode, Value: t.text()}
	var integer int64
	var fraction float64
	switch {
	case t == nil || !t.isPlain:
	case yamlTrue.MatchString(t.scalar):
		return "true"
	case yamlFalse.MatchString(t.scalar):
		return "false"
	case node.ShortTag() == "!!int" && node.Decode(&integer) == nil:
		return strconv.FormatInt(integer, 10)
	case node.ShortTag() == "!!float" && node.Decode(&fraction) == nil:
		return javaNumber(fraction)
	}
	return t.text()
}

// javaNumber follows Double.toString, except for a whole number, which JSON has turned into an integer.
func javaNumber(n float64) string {
	if size := math.Abs(n); n == math.Trunc(n) || (size >= 1e-3 && size < 1e7) {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(n, 'E', -1, 64), "E")
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	power, _ := strconv.Atoi(exponent) // only NaN has none, and Kubernetes rejects that
	return fmt.Sprint(digits, "E", power)
}

// resourcesOf returns the resources of a kind, including those in the lists that kubectl prints.
func resourcesOf(documents []*tree, kind string) (found []*tree) {
	for _, document := range documents {
		if kindOf(document) == kind {
			found = append(found, document)
		}
		found = append(found, resourcesOf(document.at("items").list(), kind)...)
	}
	return found
}

func strimziWorkers(documents []*tree) (all []Connector, _ error) {
	secrets := kubernetesSecrets(resourcesOf(documents, "Secret"))
	for _, resource := range resourcesOf(documents, "KafkaConnect") {
		name := resource.at("metadata", "name").text()
		settings, err := strimziSettings(resource.at("spec"), secrets)
		if err != nil {
			return nil, fmt.Errorf("KafkaConnect %q: %w", name, err)
		}
		all = append(all, Connector{Name: name, Settings: settings, cluster: name})
	}
	return all, nil
}

// strimziSettings returns the properties that Strimzi generates for a worker.
func strimziSettings(spec *tree, secrets kubernetesSecrets) (map[string]string, error) {
	settings, err := spec.at("config").settings(strimziText)
	if err != nil {
		return nil, err
	}
	client, err := strimziClient(spec.at("tls"), spec.at("authentication"), secrets)
	if err != nil {
		return nil, err
	}
	settings["bootstrap.servers"] = spec.at("bootstrapServers").text()
	for _, key := range []string{"key.converter", "value.converter"} {
		settings[key] = cmp.Or(settings[key], jsonConverter)
	}
	for _, role := range []string{"consumer.", "producer."} {
		delete(settings, role+"interceptor.classes") // Strimzi ignores it
		for key, value := range client {
			settings[role+key] = value
		}
	}
	return settings, nil
}

func strimziClient(tls, auth *tree, secrets kubernetesSecrets) (map[string]string, error) {
	client, err := auth.at("config").settings(strimziText)
	if err != nil {
		return nil, err
	}
	usesSASL := true
	switch kind := auth.at("type").text(); kind {
	case "", "custom":
		usesSASL = strimziText(auth.at("sasl")) == "true"
	case "tls":
		usesSASL = false
		client["ssl.keystore.certificate.chain"] = secrets.value(auth.at("certificateAndKey"), "certificate")
		client["ssl.keystore.key"] = secrets.value(auth.at("certificateAndKey"), "key")
	case "oauth":
		client["sasl.mechanism"], client[tokenEndpoint] = "OAUTHBEARER", auth.at("tokenEndpointUri").text()
		client[jaasConfig] = jaasLine("clientId", auth.at("clientId").text(), "clientSecret", secrets.value(auth.at("clientSecret"), "key"),
			"scope", auth.at("scope").text(), "audience", auth.at("audience").text())
	default:
		client["sasl.mechanism"] = strings.ToUpper(kind)
		client[jaasConfig] = jaasLine("username", auth.at("username").text(), "password", secrets.value(auth.at("passwordSecret"), "password"))
	}
	protocol := "PLAINTEXT"
	if tls != nil {
		protocol = "SSL"
	}
	if usesSASL {
		protocol = "SASL_" + protocol
	}
	client["security.protocol"] = protocol
	for _, trusted := range tls.at("trustedCertificates").list() {
		client["ssl.truststore.certificates"] += secrets.value(trusted, "certificate") + "\n"
	}
	return client, nil
}

var jaasEscape = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// jaasLine takes names and values in turns.
func jaasLine(options ...string) (line string) {
	for i := 0; i < len(options); i += 2 {
		line += options[i] + `="` + jaasEscape.Replace(options[i+1]) + `" `
	}
	return line
}

// kubernetesSecrets are the resources of the kind Secret that are in the worker's file.
type kubernetesSecrets []*tree

// value returns the entries that a selector names in its field or matches with its pattern. If the file does not
// have them, it returns a reference in the form of Strimzi's configuration provider.
func (all kubernetesSecrets) value(selector *tree, field string) string {
	if selector == nil {
		return ""
	}
	name, pattern := selector.at("secretName").text(), cmp.Or(selector.at(field).text(), selector.at("pattern").text())
	var values []string
	for _, secret := range all {
		if secret.at("metadata", "name").text() != name {
			continue
		}
		entries := secretEntries(secret)
		for _, key := range entries.keys() {
			if matches, _ := path.Match(pattern, key); matches { // an invalid pattern matches nothing
				values = append(values, entries.at(key).text())
			}
		}
	}
	return cmp.Or(strings.Join(values, "\n"), "${secrets:"+name+":"+pattern+"}")
}

// secretEntries skips what is not base64, which is a placeholder or is encrypted.
func secretEntries(secret *tree) *tree {
	entries := &tree{fields: map[string]*tree{}}
	for _, key := range secret.at("data").keys() {
		if decoded, err := base64.StdEncoding.DecodeString(secret.at("data", key).text()); err == nil {
			entries.fields[key] = &tree{scalar: strings.TrimRight(string(decoded), "\n")}
		}
	}
	if plain := secret.at("stringData"); plain != nil {
		maps.Copy(entries.fields, plain.fields)
	}
	return entries
}
