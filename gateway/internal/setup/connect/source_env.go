package connect

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

const (
	jsonConverter = "org.apache.kafka.connect.json.JsonConverter"

	// assignmentStart matches what a shell can have before a variable's name.
	assignmentStart = `(?m)^[ \t]*(?:export[ \t]+|declare -x )?`
	shellQuoted     = `"(?:[^"\\]|\\(?s:.))*"|'[^']*'|\\'`
)

var (
	workerVariable = regexp.MustCompile(assignmentStart + `(?:CONNECT_|BOOTSTRAP_SERVERS)`)
	// assignment has the name, the equals sign, and either a quoted or an unquoted value.
	assignment  = regexp.MustCompile(assignmentStart + `([A-Za-z_][\w.-]*)[ \t]*(?:$|(=)[ \t]*(?:((?:` + shellQuoted + `)+)[ \t;]*(?:#.*)?$|((?:.*\\\n)*.*)))`)
	quotedPart  = regexp.MustCompile(shellQuoted)
	shellEscape = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`", "\\\n", "")
	// lineComment does not match after a quote, which could be that of a password in a JAAS line.
	lineComment = regexp.MustCompile(`^([^"']*?)[ \t]+#.*$`)
)

// parseEnvironment reads an env file, a shell's assignments, or the output of env. It skips other lines, because
// that output has the values of unrelated variables without quotes.
func parseEnvironment(text string) (map[string]string, error) {
	variables := map[string]string{}
	for _, m := range assignment.FindAllStringSubmatch(text, -1) {
		switch name, hasValue, quoted, plain := m[1], m[2] != "", m[3], m[4]; {
		case !hasValue:
			variables[name] = inherited(name)
		case quoted != "":
			variables[name] = quotedPart.ReplaceAllStringFunc(quoted, unquoteShell)
		case workerVariable.MatchString(name) && strings.IndexAny(plain, `"'`) == 0:
			return nil, fmt.Errorf("the value of %s starts with a quote, but does not end with the matching one: close the quote, and escape the quotes inside", name)
		default:
			variables[name] = lineComment.ReplaceAllString(plain, "$1")
		}
	}
	return variables, nil
}

// inherited is the value of a variable that Docker takes from its own environment.
func inherited(name string) string { return "${" + name + "}" }

func unquoteShell(part string) string {
	switch part[0] {
	case '"':
		return shellEscape.Replace(part[1 : len(part)-1])
	case '\'':
		return part[1 : len(part)-1]
	}
	return part[1:]
}

// container is a service of Compose, or only its variables.
type container struct {
	name, image string
	variables   map[string]string
}

// isDebezium relies on the variables if the image is the user's own.
func (c container) isDebezium() bool {
	hasOwnNames := c.variables["CONFIG_STORAGE_TOPIC"] != "" || (c.variables["BOOTSTRAP_SERVERS"] != "" && c.variables["CONNECT_BOOTSTRAP_SERVERS"] == "")
	return strings.Contains(c.image, "debezium/connect") || (hasOwnNames && !strings.Contains(c.image, "confluentinc/"))
}

// isWorker excludes a Compose file's other Kafka clients, which can have BOOTSTRAP_SERVERS too.
func (c container) isWorker() bool {
	has := func(name string) bool { return c.variables[name] != "" }
	if c.isDebezium() {
		return has("CONFIG_STORAGE_TOPIC") || strings.Contains(c.image, "debezium/connect") || (c.name == "" && has("BOOTSTRAP_SERVERS"))
	}
	return has("CONNECT_BOOTSTRAP_SERVERS") || has("CONNECT_KEY_CONVERTER") || has("CONNECT_VALUE_CONVERTER")
}

var (
	confluentSeparators = strings.NewReplacer("___", "-", "__", "_", "_", ".")
	debeziumSeparators  = strings.NewReplacer("_", ".")
	lineBreaks          = strings.NewReplacer("\\\n", "\\\n", "\n", `\n`)
)

// workers returns the properties that the image would write, or nothing if the container is no worker.
func (c container) workers() ([]Connector, error) {
	if !c.isWorker() {
		return nil, nil
	}
	worker, separators := Connector{Name: c.name, Settings: map[string]string{}}, confluentSeparators
	if c.isDebezium() {
		separators, worker.notes = debeziumSeparators, c.applyDebeziumNames()
	}
	for _, name := range slices.Sorted(maps.Keys(c.variables)) {
		key, isSetting := strings.CutPrefix(name, "CONNECT_")
		if !isSetting {
			continue
		}
		// The images do not escape the value, so its backslashes have the meaning that they have in properties.
		line, err := parseProperties([]byte("value="+lineBreaks.Replace(c.variables[name])+"\n"), unicode.UTF8)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		worker.Settings[separators.Replace(strings.ToLower(key))] = line["value"]
	}
	return []Connector{worker}, nil
}

// applyDebeziumNames replaces the variables that Debezium's image overwrites with those without the prefix.
func (c container) applyDebeziumNames() (notes []string) {
	own := map[string]string{"BOOTSTRAP_SERVERS": cmp.Or(c.variables["BOOTSTRAP_SERVERS"], c.variables["CONNECT_BOOTSTRAP_SERVERS"])}
	for _, name := range []string{"KEY_CONVERTER", "VALUE_CONVERTER"} {
		own[name] = cmp.Or(c.variables[name], jsonConverter)
		if registry := c.variables["SCHEMA_REGISTRY"]; registry != "" {
			own[name], c.variables["CONNECT_"+name+"_APICURIO_REGISTRY_URL"] = apicurioAvro, registry
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if prefixed := c.variables["CONNECT_"+name]; prefixed != "" && prefixed != own[name] {
			notes = append(notes, fmt.Sprintf("The worker's CONNECT_%s has no effect in Debezium's image, so the import uses %s. If that is wrong, set %[1]s.", name, own[name]))
		}
		c.variables["CONNECT_"+name] = own[name]
	}
	return notes
}

// composeWorkers accepts a Compose file, one service, or only a service's environment.
func (f sourceFile) composeWorkers(document *tree) (all []Connector, _ error) {
	services := document.at("services")
	if services == nil {
		if document.at("environment") == nil {
			document = &tree{fields: map[string]*tree{"environment": document}}
		}
		services = &tree{fields: map[string]*tree{"": document}}
	}
	var unread error
	for _, name := range services.keys() {
		c, err := f.containerOf(name, services.at(name))
		if err != nil && c.isWorker() {
			return nil, err
		}
		found, failure := c.workers()
		if failure != nil {
			return nil, failure
		}
		all, unread = append(all, found...), cmp.Or(unread, err)
	}
	if len(all) == 0 {
		return nil, unread
	}
	return all, nil
}

// containerOf returns the variables that it could read, also with an error.
func (f sourceFile) containerOf(name string, service *tree) (c container, err error) {
	c = container{name: name, image: service.at("image").text(), variables: map[string]string{}}
	if service.at("extends") != nil {
		err = fmt.Errorf("the service %s extends another one: pass the output of `docker compose config`", name)
	}
	for _, entry := range service.at("env_file").list() {
		variables, failure := f.readEnvFile(cmp.Or(entry.at("path").text(), entry.text()))
		if failure != nil && entry.at("required").text() != "false" {
			err = fmt.Errorf("reading the env_file of the service %s: %w", name, failure)
		}
		maps.Copy(c.variables, variables)
	}
	set := func(name, value string, hasValue bool) {
		if c.variables[name] = strings.ReplaceAll(value, "$$", "$"); !hasValue {
			c.variables[name] = inherited(name)
		}
	}
	environment := service.at("environment")
	for _, name := range environment.keys() {
		set(name, environment.at(name).text(), environment.at(name).isScalar())
	}
	for _, item := range environment.list() {
		set(strings.Cut(item.text(), "="))
	}
	return c, err
}

func (f sourceFile) readEnvFile(path string) (map[string]string, error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(f.path), path)
	}
	file, err := openSource(path)
	if err != nil {
		return nil, err
	}
	return parseEnvironment(string(file.text))
}
