package connect

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

const (
	strimziSink = `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata:
  name: one
spec:
  class: X
  tasksMax: 2
  config:
    topics: a,b
`
	strimziWorker = `kind: KafkaConnect
metadata: {name: main}
spec:
  bootstrapServers: kafka:9093
  config:
    value.converter.schemas.enable: false
    consumer.interceptor.classes: Ignored
  tls:
    trustedCertificates: [{secretName: ca, pattern: "*.crt"}]
  authentication:
    type: scram-sha-512
    username: app
    passwordSecret: {secretName: app, password: password}
`
	compose = `x-common: &common
  CONNECT_BOOTSTRAP_SERVERS: kafka:9092
  CONNECT_CONSUMER_GROUP_ID: replaced
services:
  client:
    env_file: missing.env
    environment: [BOOTSTRAP_SERVERS=other:9092]
  one:
    environment: {CONNECT_CONSUMER_GROUP_ID: a$$1, <<: *common, CONNECT_REST_PORT: 1}
  two:
    environment:
      - CONNECT_BOOTSTRAP_SERVERS=kafka:9092
      - CONNECT_CONSUMER_GROUP_ID=a$$1
`
)

// directoryWith takes names and contents in turns.
func directoryWith(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		must(t, os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o600))
	}
	return dir
}

func TestAConnectorIsReadAsPeopleKeepIt(t *testing.T) {
	for _, text := range []string{
		strimziSink,
		"---\nkind: KafkaTopic\nspec: {topics: x}\n---\n---\n" + strings.ReplaceAll(strimziSink+"---\n"+strimziWorker, "\n", "\r\n"),
		"apiVersion: v1\nitems:\n- " + strings.ReplaceAll(strimziSink, "\n", "\n  ") + "\nkind: List\n",
		strimziSink + "    name: other\n    connector.class: Y\n    tasks.max: 9\n    unset:\n",
		`{"kind":"KafkaConnector","metadata":{"name":"one"},"spec":{"class":"X","tasksMax":2,"config":{"topics":"a,b"}}}`,
		"version: 1\nconnectors:\n  first:\n    name: one\n    config:\n      topics: c\n      connector.class: X\n      tasks.max: 2\n      topics: a,b\n",
		"// a \"comment\n{\"name\": \"one\", /* {\n */ \"connector.class\": \"X\", # another\n\"tasks.max\": 2, \"topics\": \"a,b\", // last\n}",
	} {
		all, err := readText(t, text)
		if err != nil || len(all) != 1 {
			t.Fatalf("%q gives %v: %v", text, all, err)
		}
		delete(all[0].Settings, "name")
		if got := fmt.Sprint(all[0].Name, all[0].guessedFrom, all[0].Settings); got != "onemap[connector.class:X tasks.max:2 topics:a,b]" {
			t.Errorf("%q gives %s", text, got)
		}
	}
}

func TestAScalarHasTheTextThatStrimziPassesOn(t *testing.T) {
	for written, want := range map[string]string{
		"yes": "true", "Off": "false", "N": "false", "'no'": "no", "010": "8", `"010"`: "010", "0x10": "16", "1_000": "1000", "1.0": "1", "1.50": "1.5",
		"1e7": "10000000", "0.0001": "1.0E-4", "12345678.5": "1.23456785E7", "2026-03-01": "2026-03-01", "12:30": "12:30", "!!str 1.0": "1.0",
		"{{ password }}": "{{ … }}", "[hidden]": "{{ … }}", "!vault abc": "{{ … }}",
	} {
		all, err := readText(t, strimziSink+"    x: "+written)
		if err != nil || all[0].Settings["x"] != want {
			t.Errorf("%s gives %v, want %s: %v", written, all, want, err)
		}
	}
}

func TestABadFileGetsAnErrorThatNamesTheCause(t *testing.T) {
	bomb := "kind: A\na0: &a0 [x, x, x, x]\n"
	for i := range 30 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		strimziSink + "\tx: y":                                    "invalid YAML: line",
		strimziSink + "    password: *hunter":                     "quote a value",
		strimziSink + "    {{- if .Values.x }}\n    a: b":         "helm template",
		strimziSink + "    fields: [a, b]":                        "the setting fields is an object or a list",
		strings.Replace(strimziSink, "    topics", "  topics", 1): "indentation",
		"name: a\nconfig:\n  connector.clas: X\n  topics: a":      "connector.class is missing",
		"kind: A\nloop: &a [*a]":                                  "levels",
		bomb:                                                      "values",
		strimziWorker:                                             "--connect-worker",
		compose:                                                   "--connect-worker",
		"export CONNECT_BOOTSTRAP_SERVERS=kafka:1":                "--connect-worker",
		"/* open\n{}":                                             "connector.class is missing",
		"{ /* a\nb */\n\"name\": $NAME}":                          "invalid JSON in line 3",
		"{\n\"name\": \"a\"\n":                                    "invalid JSON in line 2",
	} {
		if _, err := readText(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%.200q: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestAConnectorWithoutANameGetsOneFromItsFileOrTheCommand(t *testing.T) {
	t.Chdir(directoryWith(t, "put.json", flatJSON, "a=b.json", flatJSON, "two.json", "["+flatJSON+","+flatJSON+"]", "one.yml", strimziSink,
		"shell.json", `{"name":"${NAME}","config":`+flatJSON+"}"))
	for source, want := range map[string]string{
		"put.json": "put put.json", "a=b.json": "a=b a=b.json", "real=put.json": "real ", "real=shell.json": "real ", "one=one.yml": "one ",
		"two.json": "two.json: " + errNoName.Error(), "other=one.yml": `one.yml: it has no connector named "other"; it has: one`,
	} {
		all, err := Read(t.Context(), []string{source})
		got := fmt.Sprint(err)
		if err == nil {
			got = all[0].Name + " " + all[0].guessedFrom
		}
		if got != want {
			t.Errorf("%s gives %q, want %q", source, got, want)
		}
	}
}

func TestADirectoryCanHaveOtherYAMLFiles(t *testing.T) {
	dir := directoryWith(t, "a.YAML", strimziSink, "b.jsonc", flatJSON, "worker.yml", strimziWorker+"# runs each KafkaConnector", "compose.yml", compose, "chart.yaml", "{{ if")
	if all, err := Read(t.Context(), []string{dir}); err != nil || namesOf(all) != "b and one" {
		t.Errorf("got %v: %v", all, err)
	}
}

func TestAWorkerIsReadAsPeopleKeepIt(t *testing.T) {
	const brokers, converters = "bootstrap.servers:kafka:9092", " key.converter:" + jsonConverter + " value.converter:"
	for text, want := range map[string]string{
		"PATH=/bin\nPS1='\nCONNECT_BOOTSTRAP_SERVERS=kafka:9092 # comment\nCONNECT_CONSUMER_A__B___C=x y=\"a #b\";\nCONNECT_CONSUMER_D": brokers + ` consumer.a_b-c:x y="a #b"; consumer.d:${CONNECT_CONSUMER_D}`,
		"#!/bin/sh\r\nexport CONNECT_BOOTSTRAP_SERVERS='kafka:9092'\r\ndeclare -x CONNECT_CONSUMER_A=\"b \\\r\n\\\"c\\\"\" # d":         brokers + ` consumer.a:b "c"`,
		"BOOTSTRAP_SERVERS=kafka:9092\rVALUE_CONVERTER=V\rCONNECT_KEY_CONVERTER=ignored\nCONNECT_CONSUMER_A__B=c":                       brokers + " consumer.a..b:c" + converters + "V",
		"services:\n  c:\n    image: quay.io/debezium/connect:3\n    environment:\n    - BOOTSTRAP_SERVERS=kafka:9092":                  brokers + converters + jsonConverter,
		"services:\n  c:\n    env_file: [other.env, {path: none, required: false}]\n    environment: {CONNECT_CONSUMER_A: 1.0}":         brokers + " consumer.a:1.0",
		"CONNECT_BOOTSTRAP_SERVERS: kafka:9092\nCONNECT_CONSUMER_A: |-\n  b \\\n  c":                                                    brokers + " consumer.a:b c",
		`["CONNECT_BOOTSTRAP_SERVERS=kafka:9092"]`: brokers,
		compose: brokers + " consumer.group.id:a$1",
	} {
		dir := directoryWith(t, "worker", text, "other.env", "CONNECT_BOOTSTRAP_SERVERS=kafka:9092\nCONNECT_CONSUMER_A=replaced")
		worker, err := ReadWorker(filepath.Join(dir, "worker"))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := fmt.Sprint(relevantSettings(*worker)); got != "map["+want+"]" {
			t.Errorf("%q gives\n%s, want\n%s", text, got, want)
		}
	}
}

func TestAStrimziWorkerHasThePropertiesThatTheOperatorGenerates(t *testing.T) {
	const secret = "---\nkind: Secret\nmetadata: {name: ca}\ndata: {a.crt: QQo=, b.crt: Qg==, ca.key: Qw==}\n"
	worker, err := newSourceFile("", []byte(strimziWorker+secret)).worker("")
	must(t, err)
	maps.DeleteFunc(worker.Settings, func(key, _ string) bool { return strings.HasPrefix(key, "producer.") })
	want := map[string]string{
		"bootstrap.servers": "kafka:9093", "key.converter": jsonConverter, "value.converter": jsonConverter, "value.converter.schemas.enable": "false",
		"consumer.security.protocol": "SASL_SSL", "consumer.sasl.mechanism": "SCRAM-SHA-512", "consumer.ssl.truststore.certificates": "A\nB\n",
		"consumer.sasl.jaas.config": `username="app" password="${secrets:app:password}" `,
	}
	if !maps.Equal(worker.Settings, want) {
		t.Errorf("got %q", worker.Settings)
	}
}

func TestABadWorkerGetsAnErrorThatNamesTheCause(t *testing.T) {
	different := compose + "      - CONNECT_VALUE_CONVERTER=V\n"
	for text, want := range map[string]string{
		"":             "found no worker",
		strimziSink:    "found no worker",
		propertiesFile: "found no worker",
		different:      "(one and two): select one with --connect-worker NAME=FILE",
		"CONNECT_BOOTSTRAP_SERVERS=\"kafka:1\nCONNECT_A=\"b\"":                                 "CONNECT_BOOTSTRAP_SERVERS starts with a quote",
		"services:\n  c:\n    env_file: missing.env":                                           "missing.env",
		"services:\n  c:\n    extends: base\n    environment: [CONNECT_BOOTSTRAP_SERVERS=k:1]": "docker compose config",
	} {
		if _, err := newSourceFile("", []byte(text)).worker(""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
	if worker, err := ReadWorker("two=" + filepath.Join(directoryWith(t, "c.yml", different), "c.yml")); err != nil || worker.Settings["value.converter"] != "V" {
		t.Errorf("the selection gives %v: %v", worker, err)
	}
}

func randomText(random *rand.Rand) (text string) {
	pieces := []string{`"`, `'`, `\`, "//", "/*", "*/", "#", " #", ",", "}", "]", " ", "\n", "=", "$", "`", ";", "a", "ü"}
	for range random.IntN(8) {
		text += pieces[random.IntN(len(pieces))]
	}
	return text
}

func TestCommentsDoNotChangeJSON(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	comment := func() string {
		text := strings.NewReplacer("\n", "", "*", "").Replace(randomText(random))
		return []string{"", "//" + text + "\n", "#" + text + "\n", "/*" + text + "\n*/"}[random.IntN(4)]
	}
	for range 2000 {
		key, item := randomText(random), randomText(random)
		quotedKey, _ := json.Marshal(key) // text cannot fail
		quotedItem, _ := json.Marshal(item)
		var text string
		for _, token := range []string{"{", string(quotedKey), ":", "[", string(quotedItem), ",", "]", ",", "}", ""} {
			text += comment() + token
		}
		var got map[string][]string
		if err := json.Unmarshal(standardJSON([]byte(text)), &got); err != nil || !reflect.DeepEqual(got, map[string][]string{key: {item}}) {
			t.Fatalf("%s\ngives %q: %v", text, got, err)
		}
	}
}

func TestQuotedVariablesAreReadAsTheShellReadsThem(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	random := rand.New(rand.NewPCG(3, 4))
	var script, names string
	const count = 500
	for i := range count {
		value := "'" + strings.ReplaceAll(randomText(random), "'", `'\''`) + "'"
		if i%2 == 0 {
			value = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`", "a", `\a`, ";", "\\\n").Replace(randomText(random)) + `"`
		}
		script, names = script+fmt.Sprintf("export CONNECT_%d=%s # it's\n", i, value), names+fmt.Sprintf(` "$CONNECT_%d"`, i)
	}
	output, err := exec.CommandContext(t.Context(), "sh", "-c", script+`printf '%s|'`+names).Output()
	must(t, err)
	variables, err := parseEnvironment(script)
	must(t, err)
	for i, want := range strings.Split(string(output), "|")[:count] {
		if got := variables[fmt.Sprint("CONNECT_", i)]; got != want {
			t.Errorf("variable %d is %q, want %q", i, got, want)
		}
	}
}

func FuzzSource(f *testing.F) {
	for _, seed := range []string{strimziSink, strimziWorker, "environment:\n- CONNECT_KEY_CONVERTER=a\\", "export CONNECT_A='b'", "{/**/\"a\":[1,],}", "---\n? [a]\n: <<\n<<: [1]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "env_file") {
			t.Skip("this would open arbitrary files")
		}
		source := newSourceFile("", []byte(text))
		all, _ := source.connectors("")
		must(t, requireNames(all))
		if worker, err := source.worker(""); err == nil && len(worker.Settings) == 0 {
			t.Error("the worker has no settings")
		}
	})
}
