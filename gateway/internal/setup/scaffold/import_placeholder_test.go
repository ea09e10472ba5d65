package scaffold

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/setup/validate"
)

const (
	withRegistry = jdbc + "topics=empty\nvalue.converter=io.confluent.connect.avro.AvroConverter\nvalue.converter.schema.registry.url=http://127.0.0.1:1\n"
	withUserInfo = withRegistry + "value.converter.basic.auth.credentials.source=USER_INFO\nvalue.converter.basic.auth.user.info="
	oneTable     = iceberg + "iceberg.tables=db.t\n"
	withJAAS     = jdbc + "errors.tolerance=all\nerrors.deadletterqueue.topic.name=bad\nproducer.override.security.protocol=SASL_PLAINTEXT\n" +
		"producer.override.sasl.mechanism=PLAIN\nproducer.override.sasl.jaas.config="
)

// public returns the configuration, with single spaces, and the report.
func public(t *testing.T, result *Imported, path string) string {
	t.Helper()
	if len(result.Files) == 0 {
		return fmt.Sprint(result)
	}
	text, err := os.ReadFile(path)
	must(t, err)
	return strings.Join(strings.Fields(string(text)), " ") + fmt.Sprint(result)
}

func TestAPlaceholderForAPasswordBecomesAVariable(t *testing.T) {
	in := newImporter(t)
	for password, variable := range map[string]string{
		"${DB_PASSWORD}": "DB_PASSWORD", "$DB_PASSWORD": "DB_PASSWORD", "${DB_PASSWORD:-hunter}": "DB_PASSWORD", "${DB_PASSWORD:-hunter:1}": "DB_PASSWORD",
		"{{ password }}": "", "<password>": "", "[hidden]": "", "********": "", "$(cat file)": "", "xxxxxx": "", "$HUNTER2": "", "<hunter2>": "", "hunter${X}": "",
	} {
		if variable == "" {
			variable = "CONNECT_C0_PASSWORD"
		}
		result, path := in.run(t, "", jdbc+"connection.password="+password)
		all := public(t, result, path)
		if !strings.Contains(all, `password = "${env:`+variable+`}"`) || !strings.Contains(all, "Set the environment variable "+variable) ||
			strings.Contains(strings.ToLower(all), "hunter") || len(result.Files) != 1 {
			t.Errorf("%s gives\n%s", password, all)
		}
	}
	for password, isDoubtful := range map[string]bool{"pa$$word": false, "a<b>c***": false, "x!$AB": false, "changeme": false, "$ecret1": true} {
		result, path := in.run(t, "", jdbc+"connection.password="+password)
		if all := public(t, result, path); tree(t, filepath.Dir(path))["c0.password"] != password+"\n" || strings.Contains(all, "placeholder") != isDoubtful {
			t.Errorf("%s gives\n%s", password, all)
		}
	}
}

func TestOnlyEqualValuesShareAVariable(t *testing.T) {
	result, path := newImporter(t).run(t, "",
		jdbc+"table.name.format=a\nconnection.password=****", jdbc+"table.name.format=b\nconnection.password=****",
		oneTable+"iceberg.catalog.header.A=${vault:a}\niceberg.catalog.header.B=${vault:b}\niceberg.catalog.header.C=${vault:a}",
		jdbc+"connection.url=jdbc:postgresql://<host>/shop", jdbc+"connection.url=jdbc:postgresql://<host>/shop")
	for want, count := range map[string]int{"C0_PASSWORD": 1, "C1_PASSWORD": 1, "C2_CATALOG_HEADER": 2, "C2_CATALOG_HEADER_2": 1, "C3_HOST": 1, "C4_HOST": 1} {
		if strings.Count(public(t, result, path), "${env:CONNECT_"+want+"}") != count {
			t.Errorf("want %s %d times in\n%s", want, count, public(t, result, path))
		}
	}
}

func TestAnUnknownPartOfAURLBecomesAVariable(t *testing.T) {
	in := newImporter(t)
	const postgres = jdbc + "connection.url=jdbc:postgresql://"
	for _, c := range []struct{ connector, want, variables string }{
		{postgres + "db/shop?password=${secrets:a/b:c}&ssl=true", `"jdbc:postgresql://db/shop?password=${env:CONNECT_C0_PASSWORD}&ssl=true"`, "CONNECT_C0_PASSWORD=x"},
		{postgres + "${vault:a:host}:$DB_PORT/{{ db }}", `//${env:CONNECT_C0_HOST}:${env:DB_PORT}/${env:CONNECT_C0_PATH}"`, "CONNECT_C0_HOST=db DB_PORT=5 CONNECT_C0_PATH=shop"},
		{postgres + "${DB_HOST}/shop?password=hunter", `"${file:c0.dsn}${env:DB_HOST}${file:c0-2.dsn}"`, "DB_HOST=db"},
		{jdbc + "connection.url=jdbc:mysql://u:****@${env:REST}", `"jdbc:mysql://u:${env:CONNECT_C0_PASSWORD}@${env:REST}"`, "CONNECT_C0_PASSWORD=x REST=db/shop"},
		{jdbc + "connection.url=${vault:mysql:url}", "[sinks.c0.mysql] dsn = \"${env:CONNECT_C0_URL}\"", "CONNECT_C0_URL=jdbc:mysql://db/shop"},
		{jdbc + "connection.url=${URL}\ndialect.name=PostgreSqlDatabaseDialect", "[sinks.c0.postgres] dsn = \"${env:URL}\"", "URL=jdbc:postgresql://db/shop"},
		{search + "connection.url=https://me:${vault:a:b}@es:9200, https://<host>", `password = "${env:CONNECT_C0_PASSWORD}"`, "CONNECT_C0_PASSWORD=x CONNECT_C0_HOST=es2"},
		{search + "connection.url=https://me:hunter@${ES_HOST}", `url = "https://${env:ES_HOST}"`, "ES_HOST=es"},
		{search + "connection.url=${vault:a:b}", `url = "${env:CONNECT_C0_URL}"`, "CONNECT_C0_URL=http://es"},
		{withRegistry + "value.converter.schema.registry.url=http://<key>:<secret>@127.0.0.1:1", `user = "${env:CONNECT_C0_REGISTRY_USER}"`, "CONNECT_C0_REGISTRY_USER=u CONNECT_C0_REGISTRY_PASSWORD=x"},
		{withUserInfo + "${SR_KEY}:hunter", `user = "${env:SR_KEY}"`, "SR_KEY=u"},
		{withUserInfo + "me:${vault:a:b}", `user = "me"`, "CONNECT_C0_REGISTRY_PASSWORD=x"},
		{withUserInfo + "${vault:a:b}", `user = "${env:CONNECT_C0_REGISTRY_USER}"`, "CONNECT_C0_REGISTRY_USER=u CONNECT_C0_REGISTRY_PASSWORD=x"},
		{withUserInfo + "[hidden]", `user = "${env:CONNECT_C0_REGISTRY_USER}"`, "CONNECT_C0_REGISTRY_USER=u CONNECT_C0_REGISTRY_PASSWORD=x"},
		{oneTable + "iceberg.catalog.uri=${vault:a:b}/api", `catalog = "${env:CONNECT_C0_CATALOG_URL}/api"`, "CONNECT_C0_CATALOG_URL=http://catalog"},
		{objects + "store.url=${MINIO_URL}", `endpoint = "${env:MINIO_URL}"`, "MINIO_URL=http://minio"},
		{withJAAS + `a.PlainLoginModule required username="me" password={{ pw }};`, `user = "me", password = "${env:CONNECT_C0_KAFKA_PASSWORD}"`, "CONNECT_C0_KAFKA_PASSWORD=x"},
		{withJAAS + `a.PlainLoginModule required username='$API_KEY' password='hunter';`, `user = "${env:API_KEY}"`, "API_KEY=u"},
		{objects + "s3.bucket.name=${BUCKET}", `bucket = "${env:BUCKET}"`, "BUCKET=lake"},
		{withJAAS + "${vault:a:b}", `user = "${env:CONNECT_C0_KAFKA_USER}"`, "CONNECT_C0_KAFKA_USER=u CONNECT_C0_KAFKA_PASSWORD=x"},
	} {
		t.Run("", func(t *testing.T) {
			result, path := in.run(t, "", c.connector)
			all := public(t, result, path)
			if !strings.Contains(all, c.want) || strings.Contains(all, "hunter") {
				t.Fatalf("%s\ngives\n%s", c.connector, all)
			}
			for assignment := range strings.FieldsSeq(c.variables) {
				name, value, _ := strings.Cut(assignment, "=")
				t.Setenv(name, value)
				if !strings.Contains(all, "Set the environment variable "+name+" ") {
					t.Errorf("no note names %s in\n%s", name, all)
				}
			}
			_, err := validate.Load(path, builtInKinds())
			must(t, err)
		})
	}
}

func TestNoRefusalQuotesASecretInAURL(t *testing.T) {
	in := newImporter(t)
	for _, connector := range []string{
		oneTable + "iceberg.catalog.uri=http://me:hunter@127.0.0.1:1", oneTable + "iceberg.catalog.uri=http://127.0.0.1:1?token=hunter",
		oneTable + "iceberg.catalog.uri=me:hunter@127.0.0.1:1", oneTable + "iceberg.catalog.uri=http://me:hunter/1@${HOST}",
		oneTable + "iceberg.catalog.credential=a:b\niceberg.catalog.oauth2-server-uri=http://127.0.0.1:1?client_secret=hunter",
		objects + "store.url=http://me:hunter@127.0.0.1:1", search + "connection.url=http://me:hunter/1@127.0.0.1:1", search + "connection.url=http://me:hunter,1@127.0.0.1:1",
		search + "connection.url=http://127.0.0.1:1?api_key=hunter", jdbc + "connection.url=jdbc:postgresql://db/shop?password=a&hunter&user=${U}",
		jdbc + "connection.url=jdbc:oracle:thin:me/hunter@${HOST}",
	} {
		result, path := in.run(t, "", connector)
		if all := public(t, result, path); strings.Contains(all, "hunter") {
			t.Errorf("%s\ngives\n%s", connector, all)
		}
	}
}

func TestAPlaceholderInAnotherSettingIsNeverSilentlyImported(t *testing.T) {
	in := newImporter(t)
	const refused, noted, meant = "refused", "noted", "meant"
	for connector, want := range map[string]string{
		jdbc + "topics=$TOPIC": refused, jdbc + "topics=${topic}": refused, jdbc + "table.name.format={{ env }}_${topic}": refused, jdbc + "name=${NAME}": refused,
		objects + "s3.bucket.name=raw-$env": noted, objects + "topics=<your topic>": refused,
		objects + "topics.dir=raw/$env": refused, jdbc + "consumer.override.group.id=****": refused,
		jdbc + transformed("InsertField$Value static.field=a static.value=${ENV}"): refused,
		jdbc + transformed("RegexRouter regex=(.*) replacement=${ENV}_$1"):         refused,
		jdbc + transformed("InsertField$Value static.field=a static.value=<none>"): noted,
		jdbc + "table.name.format=ORDERS$HISTORY":                                  noted,
		withJAAS + `a.Module required username="$ConnectionString" password="a";`:  meant,
		jdbc + "table.name.format=a_${topic}":                                      meant,
		jdbc + transformed("RegexRouter regex=(?<all>.*)$ replacement=${all}_$1"):  meant,
		jdbc + transformed("MaskField$Value fields=ssn replacement=****"):          meant,
	} {
		result, path := in.run(t, "", connector)
		got := meant
		if !result.Connectors[0].IsImported() {
			got = refused
		} else if strings.Contains(public(t, result, path), "placeholder") {
			got = noted
		}
		if got != want {
			t.Errorf("%s\nis %s, want %s: %v", connector, got, want, result)
		}
	}
}

func TestAGuessedNameIsMarkedInTheReportAndTheConfiguration(t *testing.T) {
	in := newImporter(t)
	for more, isGuessed := range map[string]bool{"": true, "consumer.override.group.id=own": false} {
		result, path := in.run(t, "", jdbc+"name=\n"+more)
		if all := public(t, result, path); strings.Contains(all, "THE NAME IS A GUESS") != isGuessed || strings.Contains(all, "# GUESSED") != isGuessed {
			t.Errorf("%q gives\n%s", more, all)
		}
	}
}

func TestAWorkersResponseCannotReferToALocalFile(t *testing.T) {
	local := filepath.Join(t.TempDir(), "local")
	must(t, os.WriteFile(local, []byte("private"), 0o600))
	var response []byte
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(response) }))
	defer server.Close()
	for _, connector := range []string{
		jdbc + "connection.url=jdbc:sqlite:${file:" + local + "}", jdbc + "connection.user=${file" + local + "}", jdbc + "table.name.format=${file" + local + "}",
		search + "connection.url=http://%24%7Bfile%3A" + strings.ReplaceAll(local, "/", "%2F") + "%7D:x@127.0.0.1:1",
		objects + transformed(`RegexRouter regex=.* replacement=\$\{file:`+local+`\}`),
		withJAAS + "clientId=a\nproducer.override.sasl.mechanism=OAUTHBEARER\nproducer.override.sasl.oauthbearer.token.endpoint.url=file:" + local,
	} {
		response = []byte(`{"name":"c"`)
		for line := range strings.SplitSeq(strings.TrimSpace(jsonWorker+connector), "\n") {
			key, value, _ := strings.Cut(line, "=")
			response = fmt.Appendf(response, ",%q:%q", key, value)
		}
		response = append(response, '}')
		o := newImporter(t).Options
		o.Path, o.FromConnect = filepath.Join(t.TempDir(), "forebay.toml"), []string{server.URL}
		_, err := Import(t.Context(), o)
		must(t, err)
		if text, _ := os.ReadFile(o.Path); strings.Contains(string(text), local) { // a refusal leaves no file
			t.Errorf("%s\ngives\n%s", connector, text)
		}
	}
}

func TestAStrimziWorkerNeedsItsCertificatesButNotItsPassword(t *testing.T) {
	const resources = `kind: KafkaConnector
metadata: {name: c}
spec: {class: FileStreamSink, config: {topics: people}}
---
kind: KafkaConnect
metadata: {name: main}
spec:
  bootstrapServers: 127.0.0.1:1
  authentication: {type: plain, username: me, passwordSecret: {secretName: me, password: password}}
`
	for more, want := range map[string]string{
		"": `user = "me", password = "${env:CONNECT_C_KAFKA_PASSWORD}"`,
		"---\n{kind: Secret, metadata: {name: me}, data: {password: aHVudGVy}}": `password = "${file:c.kafka-password}"`,
		"  tls: {trustedCertificates: [{secretName: ca, certificate: ca.crt}]}": "kubectl get kafkaconnect/main secret/ca -o yaml",
	} {
		path := filepath.Join(t.TempDir(), "connect.yaml")
		must(t, os.WriteFile(path, []byte(resources+more), 0o600))
		o := Options{Path: filepath.Join(t.TempDir(), "forebay.toml"), FromConnect: []string{path}, ConnectWorker: path, Kinds: builtInKinds()}
		result, err := Import(t.Context(), o)
		must(t, err)
		if all := public(t, result, o.Path); !strings.Contains(all, want) || strings.Contains(all, "hunter") {
			t.Errorf("%q gives\n%s", more, all)
		}
	}
}
