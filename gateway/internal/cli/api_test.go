package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/api/apiclient"
	"forebay/internal/base/certs"
)

const (
	changeToken = "token-that-may-change"
	readToken   = "token-that-may-read"
	// refusedValue is the value of a record that a sink quotes in its refusal.
	refusedValue = "card-4111-1111"
)

// apiOperation is an operation of the OpenAPI file, as a client reads it.
type apiOperation struct {
	method, path string
	Security     []object
	Parameters   []struct {
		In, Name string
		Example  any
	}
	RequestBody struct {
		Content map[string]struct {
			Schema  struct{ Required []string }
			Example object
		}
	}
	Responses map[string]struct {
		Ref     string `json:"$ref"`
		Content map[string]object
	}
}

func (op apiOperation) String() string { return op.method + " " + op.path }

// target fills in the examples of the path, and of the query if wanted. other replaces some.
func (op apiOperation) target(withQuery bool, other map[string]string) string {
	path, query := op.path, url.Values{}
	for _, p := range op.Parameters {
		value, replaced := other[p.Name]
		if !replaced {
			value = fmt.Sprint(p.Example)
		}
		if p.In == "path" {
			path = strings.Replace(path, "{"+p.Name+"}", url.PathEscape(value), 1)
		} else if withQuery || replaced {
			query.Set(p.Name, value)
		}
	}
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// body returns the example, with other values for some fields. Nil leaves a field out.
func (op apiOperation) body(other object) string {
	body := maps.Clone(op.RequestBody.Content["application/json"].Example)
	if body == nil {
		return ""
	}
	maps.Copy(body, other)
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == nil })
	text, _ := json.Marshal(body)
	return string(text)
}

// apiClient checks every answer against the OpenAPI file that a node serves.
type apiClient struct {
	t          *testing.T
	operations []apiOperation
	schemas    *jsonschema.Compiler
}

func newAPIClient(d *harness) *apiClient {
	d.t.Helper()
	text := d.get("/api/v1/openapi.json")
	var file struct {
		Paths map[string]map[string]apiOperation
	}
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil || json.Unmarshal([]byte(text), &file) != nil || len(file.Paths) == 0 {
		d.t.Fatalf("%v: %.200s", err, text)
	}
	// The OpenAPI file allows extra fields in answers. This test requires every field to be
	// described.
	eachObject(document, func(o object) {
		if o["type"] == "object" && o["properties"] != nil {
			o["additionalProperties"] = false
		}
	})
	c := &apiClient{t: d.t, schemas: jsonschema.NewCompiler()}
	c.schemas.AssertFormat()
	if err := c.schemas.AddResource("urn:api", document); err != nil {
		d.t.Fatal(err)
	}
	for path, methods := range file.Paths {
		for method, op := range methods {
			op.method, op.path = strings.ToUpper(method), path
			c.operations = append(c.operations, op)
		}
	}
	slices.SortFunc(c.operations, func(a, b apiOperation) int { return strings.Compare(a.String(), b.String()) })
	return c
}

// ask returns the status of an answer, and its body unless that is a stream.
func (c *apiClient) ask(base string, op apiOperation, token, target, body string) (int, string) {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), op.method, base+target, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	media, _, _ := strings.Cut(answer.Header.Get("Content-Type"), ";")
	var text []byte
	if media != "text/event-stream" {
		if text, err = io.ReadAll(answer.Body); err != nil {
			c.t.Fatal(err)
		}
	}
	status := fmt.Sprint(answer.StatusCode)
	response, described := op.Responses[status]
	at := response.Ref
	if at == "" {
		_, described = response.Content[media]
		if _, anything := response.Content["*/*"]; anything {
			return answer.StatusCode, string(text)
		}
		at = "#/paths/" + url.PathEscape(strings.ReplaceAll(op.path, "/", "~1")) + "/" + strings.ToLower(op.method) + "/responses/" + status
	}
	if !described || (response.Ref != "" && media != "application/json") {
		c.t.Errorf("%s %.100s: the file has no answer %s of type %s: %.200s", op.method, target, status, media, text)
	} else if media == "application/json" {
		c.validate(op, at, string(text))
	}
	return answer.StatusCode, string(text)
}

func (c *apiClient) validate(op apiOperation, response, text string) {
	c.t.Helper()
	schema, err := c.schemas.Compile("urn:api" + response + "/content/application~1json/schema")
	if err != nil {
		c.t.Fatal(err)
	}
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err == nil {
		err = schema.Validate(value)
	}
	if err != nil {
		c.t.Errorf("%s: %v\n%.500s", op, err, text)
	}
}

// troubledNode runs a node with both tokens. It has two parked records and a waiting partition.
func troubledNode(t *testing.T, moreSinks string) (d *harness, stop func()) {
	t.Helper()
	d = newHarness(t)
	d.client = apiclient.New(d.address, changeToken)
	d.configure(fmt.Sprintf("[sinks.files]\nrefused = \"park\"\nfile.dir = %q\nmapping.value = 'string(int(value))'\n", d.path("files")) + moreSinks)
	d.withNode(fmt.Sprintf("token = %q\nreadToken = %q\n", changeToken, readToken))
	stop = d.start()
	for batch := range uint64(2) {
		d.produce(0, refusedValue)
		d.awaitSinks("idle", batch+2, "files")
	}
	stop()
	d.produce(0, "1", "2")
	below := kadm.Offsets{}
	below.Add(kadm.Offset{Topic: "clicks", Partition: 0, At: 4})
	if _, err := kadm.NewClient(d.cl).DeleteRecords(t.Context(), below); err != nil {
		t.Fatal(err)
	}
	stop = d.start()
	d.await("the partition to wait", func() bool {
		_, err := d.client.SkipGap(t.Context(), "clicks", 0, true)
		return err == nil
	})
	return d, stop
}

// TestTheAPIIsAsDescribed uses a real node through nothing but its OpenAPI file.
func TestTheAPIIsAsDescribed(t *testing.T) {
	t.Parallel()
	d, _ := troubledNode(t, "")
	c, base := newAPIClient(d), "http://"+d.address
	for _, op := range c.operations {
		checkTokens(c, base, op)
	}
	for _, op := range c.operations {
		if op.method == http.MethodGet {
			checkExample(c, base, op)
		}
	}
	for _, op := range c.operations {
		if op.method != http.MethodGet {
			checkExample(c, base, op)
		}
	}
	for _, op := range c.operations {
		checkWrongValues(c, base, op)
	}
	d.awaitReady()
}

// checkTokens checks that a route accepts only the tokens that the OpenAPI file names, and that a
// reader sees no record data.
func checkTokens(c *apiClient, base string, op apiOperation) {
	c.t.Helper()
	want := map[string]int{"": 401, "another": 401, readToken: 403}
	switch {
	case len(op.Security) == 0:
		want = map[string]int{"": 0, "another": 0, readToken: 0}
	case slices.ContainsFunc(op.Security, func(o object) bool { return o["readToken"] != nil }):
		want[readToken] = 0
	}
	if op.method != http.MethodGet && want[readToken] != 403 {
		c.t.Errorf("%s is open to readers", op)
	}
	for token, refusal := range want {
		status, body := c.ask(base, op, token, op.target(true, nil), op.body(nil))
		if (refusal != 0 && status != refusal) || (refusal == 0 && (status == 401 || status == 403)) || strings.Contains(body, refusedValue) {
			c.t.Errorf("%s with the token %q: %d %.300s", op, token, status, body)
		}
		if op.path == "/-/ready" && strings.Contains(body, "clicks") && token != readToken {
			c.t.Errorf("readiness tells the problems to a stranger: %s", body)
		}
	}
}

// examplesRefused has the status of each example that does not suit a troubledNode.
var examplesRefused = map[string]int{
	"POST /api/v1/sinks/{name}/remove":     409, // the sink is configured
	"POST /api/v1/sinks/{name}/rewind":     409, // files are never written twice
	"POST /api/v1/sinks/{name}/repair":     409, // files are never written twice
	"POST /api/v1/sinks/{name}/skip":       409, // the sink stands at no record
	"POST /api/v1/receiver/accept-cluster": 409, // Kafka has another id

	"POST /api/v1/sinks/{name}/deletions/{id}/revoke": 404, // no deletion has this ID
}

// checkExample checks that the example succeeds, and that it fails without a required field.
func checkExample(c *apiClient, base string, op apiOperation) {
	c.t.Helper()
	if strings.HasPrefix(op.path, "/api/v1/cluster") { // a single node refuses these
		server := httptest.NewServer(apiOf(newFakeCluster(false), changeToken))
		defer server.Close()
		base = server.URL
	}
	for _, field := range op.RequestBody.Content["application/json"].Schema.Required {
		if status, body := c.ask(base, op, changeToken, op.target(false, nil), op.body(object{field: nil})); status != 400 {
			c.t.Errorf("%s without %s: %d %s", op, field, status, body)
		}
	}
	var other object
	if op.path == "/api/v1/parked/redrive" { // the first is discarded by then
		other = object{"ids": []int{2}}
	}
	targets := []string{op.target(true, nil)}
	if !strings.HasPrefix(op.path, "/debug/") { // without its query, a profile takes long
		targets = slices.Compact(append(targets, op.target(false, nil)))
	}
	for _, target := range targets {
		if status, body := c.ask(base, op, changeToken, target, op.body(other)); status != max(examplesRefused[op.String()], 200) {
			c.t.Errorf("%s %s: %d %.300s", op.method, target, status, body)
		}
	}
}

// checkWrongValues gives each parameter and field values that make no sense. None may cause a 5xx
// answer.
func checkWrongValues(c *apiClient, base string, op apiOperation) {
	c.t.Helper()
	if strings.HasPrefix(op.path, "/debug/") {
		return
	}
	for _, value := range []any{"x", "\x00‹", "a/../b", strings.Repeat("9", 5000), "4294967295-1", -1, 1.5, uint32(1<<32 - 1), uint64(1<<64 - 1), []uint64{1<<64 - 1, 0}} {
		check := func(target, body string) {
			if status, answer := c.ask(base, op, changeToken, target, body); status >= 500 {
				c.t.Errorf("%s %.100s %.100s: %d %.300s", op.method, target, body, status, answer)
			}
		}
		for _, p := range op.Parameters {
			check(op.target(false, map[string]string{p.Name: fmt.Sprint(value)}), op.body(nil))
		}
		for field := range op.RequestBody.Content["application/json"].Example {
			check(op.target(false, nil), op.body(object{field: value}))
		}
	}
}

func TestCommandsWithTheReadToken(t *testing.T) {
	d, _ := troubledNode(t, "")
	for token, codes := range map[string][2]int{"": {exitFailure, exitFailure}, readToken: {exitOK, exitFailure}, changeToken: {exitOK, exitOK}} {
		t.Setenv("FOREBAY_TOKEN", token)
		for line, changes := range map[string]int{"status": 0, "config show": 0, "parked list": 0, "parked show 1": 1, "sinks resume files": 1} {
			out, errs, code := d.command(line)
			if code != codes[changes] || (code != exitOK && !strings.Contains(errs, "token")) || (token != changeToken && strings.Contains(out, refusedValue)) {
				t.Errorf("%s with the token %q: exit code %d\n%s%s", line, token, code, out, errs)
			}
		}
	}
}

func TestAReloadChangesTheTokensAndTheCertificate(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	client := func(authority, token string) *apiclient.Client {
		return apiclient.Connect(apiclient.Target{Addresses: d.address, CA: d.path(authority + "/ca.crt"), Token: token})
	}
	configure := func(authority, more string) {
		if err := certs.Make(d.path(authority), []string{"n1"}, time.Hour); err != nil {
			t.Fatal(err)
		}
		d.configure("[sinks.out.stdout]\n")
		d.withNode(fmt.Sprintf("token = %q\ntls = { cert = '%[2]s/n1.crt', key = '%[2]s/n1.key' }\n%s", changeToken, d.path(authority), more))
	}
	configure("old", "")
	d.client = client("old", "")
	d.start()
	configure("new", fmt.Sprintf("readToken = %q\n", readToken))
	wants(t, exitOK, fmt.Sprintf("FOREBAY_TOKEN=%s forebay config reload --addr %s --ca %s", changeToken, d.address, d.path("old/ca.crt")))
	for _, c := range []struct{ authority, token, want string }{
		{"old", readToken, "unknown authority"}, {"new", "", "node.readToken"}, {"new", readToken, "<nil>"},
	} {
		if _, err := client(c.authority, c.token).Status(t.Context()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
