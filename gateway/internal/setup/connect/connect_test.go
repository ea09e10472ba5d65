package connect

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

var update = flag.Bool("update", false, "rewrite the tables of settings in the manual")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readText(t *testing.T, text string) ([]Connector, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "connector")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return Read(t.Context(), []string{path})
}

const (
	flatJSON       = `{"connector.class":"X","tasks.max":2,"topics":"a,b","unset":null}`
	propertiesFile = "# comment\nname = one\nconnector.class: X\ntasks.max=2\ntopics=a,\\\n  b\n"
)

func TestEveryFormOfAConnectorIsRead(t *testing.T) {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(propertiesFile)
	must(t, err)
	request := `{"name":"one","config":` + flatJSON + `}`
	for _, text := range []string{
		propertiesFile, utf16, "\ufeff" + strings.ReplaceAll(propertiesFile, "\n", "\r\n"), request, "\ufeff\n[" + request + "," + request + "]",
		strings.Replace(flatJSON, "{", `{"name":"one",`, 1), `{"one":` + flatJSON + `}`, `{"one":{"info":` + request + `,"status":{}}}`,
	} {
		all, err := readText(t, text)
		if err != nil || len(all) != 1 {
			t.Fatalf("%q gives %v: %v", text, all, err)
		}
		delete(all[0].Settings, "name")
		if got := fmt.Sprint(all[0].Name, all[0].Settings); got != "onemap[connector.class:X tasks.max:2 topics:a,b]" {
			t.Errorf("%q gives %s", text, got)
		}
	}
}

func TestABadSourceGetsAClearError(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "connector.class is missing",
		"kind: KafkaConnector":      "spec.class is missing",
		"bootstrap.servers=kafka:1": "--connect-worker",
		"{\n\"name\": \"a\"\n]":     "invalid JSON in line 3",
		`["one","two"]`:             "connector.class is missing",
		propertiesFile + "x=größe":  "x appears to be UTF-8",
		`{}`:                        "found no connectors",
		flatJSON:                    "has no name",
		`{"connector.class":["X"]}`: "only text",
		"{\"name\":\"\xfc\"}":       "UTF-8",
		`[{"name":"a","connector.class":"X"},{"name":"a","connector.class":"Y"}]`: "two different connectors",
	} {
		if _, err := readText(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestPropertiesHaveTheEncodingThatConnectAssumes(t *testing.T) {
	all, err := readText(t, propertiesFile+"latin=gr\xf6\xdfe\nescaped=gr\\u00f6\\u00dfe")
	must(t, err)
	path := filepath.Join(t.TempDir(), "secrets")
	must(t, os.WriteFile(path, []byte("password=größe"), 0o600))
	secret, _ := lookUp("file", path, "password")
	if got := all[0].Settings["latin"] + all[0].Settings["escaped"] + secret; got != strings.Repeat("größe", 3) {
		t.Errorf("got %q", got)
	}
}

func TestAWorkerIsOnlyRead(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "hunter2":
			w.WriteHeader(http.StatusUnauthorized)
		case r.Method+" "+r.URL.RequestURI() == "GET /connectors?expand=info":
			fmt.Fprint(w, `{"one":{"info":{"name":"one","config":`+flatJSON+`}}}`)
		default:
			t.Errorf("the worker got %s %s", r.Method, r.URL)
		}
	}))
	defer server.Close()
	for _, path := range []string{"", "/", "/connectors"} {
		all, err := Read(t.Context(), []string{strings.Replace(server.URL, "//", "//me:hunter2@", 1) + path})
		if err != nil || len(all) != 1 || all[0].IsLocal {
			t.Errorf("%q gives %v: %v", path, all, err)
		}
	}
	_, err := Read(t.Context(), []string{strings.Replace(server.URL, "//", "//me:hunter3@", 1)})
	if err == nil || !strings.Contains(err.Error(), "401") || strings.Contains(err.Error(), "hunter") {
		t.Error(err)
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{propertiesFile, flatJSON, `{"a":{"info":{"config":` + flatJSON + `}}}`, `a=\u00`, "yyyy-MM-dd'T''x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := newSourceFile("", []byte(text)).connectors("")
		for _, c := range all {
			if c.Name == "" {
				t.Errorf("a connector has no name: %v", c)
			}
		}
		for _, part := range splitPattern(text) {
			if (part.letters == "") == (part.literal == "") {
				t.Errorf("the pattern has the part %+v", part)
			}
		}
	})
}

// The tables end the migration guide. After a change of the rules, run this test with -update.
func TestTheGuideListsEverySetting(t *testing.T) {
	const path = "../../../../docs/moving/connect.md"
	page, err := os.ReadFile(path)
	must(t, err)
	tables := Manual()
	firstHeading, _, _ := strings.Cut(tables, "\n")
	prose, _, _ := strings.Cut(string(page), firstHeading)
	if *update {
		must(t, os.WriteFile(path, []byte(prose+tables), 0o600))
	} else if string(page) != prose+tables {
		t.Errorf("%s does not end with the import's rules; run this test with -update", path)
	}
}
