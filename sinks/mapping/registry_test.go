package mapping_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
	rt "forebay/sinks/registry/registrytest"
)

// withResponses makes the shop's registry respond to some requests differently. A request is named by its
// path, followed by "?" and its parameter "subject" if it has one.
func (s *shop) withResponses(responses map[string]any) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch response := responses[strings.TrimSuffix(r.URL.Path+"?"+r.FormValue("subject"), "?")].(type) {
		case nil:
			s.ServeHTTP(w, r)
		case int:
			w.WriteHeader(response)
		default:
			_ = json.NewEncoder(w).Encode(response)
		}
	}))
	s.tb.Cleanup(server.Close)
	s.settings.URLs = []string{server.URL}
}

func TestALinkedSchemaIsNotMistakenForThatOfTheDefaultContext(t *testing.T) {
	s := newShop(t)
	value := s.avro(withField(`"int"`), 2)
	id, _, _ := registry.Split(string(value))
	linked := map[string]string{"subject": ":.east:linked-value", "schema": avroRecord("R", `{"name":"y","type":"int"}`)}
	path := fmt.Sprint("/schemas/ids/", id, "?")
	s.withResponses(map[string]any{
		path + "linked-value":           linked,
		path + ":.east:":                linked,
		path + "unnamed-value":          map[string]string{"schema": linked["schema"]},
		path + "equal-value":            map[string]string{"subject": ":.east:equal-value", "schema": withField(`"int"`)},
		path + "denied-value":           http.StatusForbidden,
		path + "down-value":             http.StatusServiceUnavailable,
		"/schemas/ids/777?linked-value": linked,
	})
	for name, c := range map[string]struct {
		topic, context string
		value          []byte
		want           string
	}{
		"another schema":      {"linked", "", value, `set context = ".east" in [registries.main]`},
		"only there":          {"linked", "", rt.Frame(777, 2), `set context = ".east"`},
		"an older registry":   {"unnamed", "", value, "set context"},
		"the same schema":     {"equal", "", value, `{"x":1}`},
		"no permission":       {"denied", "", value, `{"x":1}`},
		"an outage":           {"down", "", value, "503"},
		"the linked context":  {"linked", ".east", value, `{"y":1}`},
		"the default context": {"linked", ".", value, `{"x":1}`},
	} {
		t.Run(name, func(t *testing.T) {
			settings := s.settings
			settings.Context = c.context
			for _, config := range []mapping.Config{ofRegistry, {Unwrap: "connect"}, {Value: "toJSON(avro(value))"}} {
				config.Registries = map[string]sinks.Registry{"main": settings}
				p := s.program(config)
				rowsText(t, p, record.Record{Topic: "local", Value: value}, sinks.Rows{}) // another topic has cached the ID
				got := rowsText(t, p, record.Record{Topic: c.topic, Value: c.value}, sinks.Rows{})
				if got != c.want && (!strings.HasPrefix(got, "held: ") || !strings.Contains(got, c.want)) {
					t.Errorf("\n got %s\nwant %s", got, c.want)
				}
			}
		})
	}
}

func TestAHiddenFieldIsFollowedFromAGUID(t *testing.T) {
	s := newShop(t)
	s.protobufOf("u", `message U { int32 id = 1; string ssn = 2; }`, `{}`)
	const renamed, guid = `message U { int32 id = 1; string tin = 2; }`, "/schemas/guids/41424344-4546-4748-494a-4b4c4d4e4f50"
	id, payload, _ := registry.Split(string(s.protobufOf("u", renamed, `{"id":1,"tin":"secret"}`)))
	s.withResponses(map[string]any{
		guid:          rt.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; package shop; ` + renamed},
		guid + "/ids": []map[string]any{{"context": ".", "id": id}},
	})
	rec := record.Record{Value: []byte(payload[1:]), Headers: []record.Header{{Key: []byte(registry.ValueHeader), Value: []byte("\x01ABCDEFGHIJKLMNOP\x00")}}}
	p := s.program(mapping.Config{Fields: "registry", Exclude: []string{"ssn"}})
	expectText(t, rowsText(t, p, rec, sinks.Rows{})+strings.Join(p.Notices(), ""), `{"id":1}`)
}

func TestEncryptionRulesCauseANotice(t *testing.T) {
	for rules, warns := range map[string]bool{
		`{"domainRules":[{"type":"CEL"},{"type":"ENCRYPT","tags":["PII"]}]}`: true,
		`{"encodingRules":[{"type":"ENCRYPT_PAYLOAD"}]}`:                     true,
		`{"domainRules":[{"type":"ENCRYPT","disabled":true}]}`:               false,
		`null`: false,
	} {
		s := newShop(t)
		s.withResponses(map[string]any{"/schemas/ids/777": map[string]any{"schema": withField(`"int"`), "ruleSet": json.RawMessage(rules)}})
		for _, c := range []mapping.Config{ofRegistry, {Unwrap: "connect"}, {Value: "toJSON(avro(value))"}} {
			p := s.program(c)
			expectText(t, rowsText(t, p, record.Record{Value: rt.Frame(777, 2)}, sinks.Rows{}), `{"x":1}`)
			if got := p.NoticeSet().Lasting(notice.EncryptedFields); (len(got) > 0) != warns {
				t.Errorf("%s gives the notices %v", rules, got)
			}
		}
	}
}

func TestARenameInASchemaOfConnectCausesANotice(t *testing.T) {
	for _, c := range []struct {
		message, field, matchFields string
		warns                       bool
	}{
		{"Value", "ssn", "", true},
		{"ConnectDefault1", "ssn", "", true},
		{"Value", "fax", "", false},
		{"User", "ssn", "", false},
		{"Value", "ssn", "history", false},
		{"Value", "ssn", "name", false},
	} {
		s := newShop(t)
		s.protobufOf("u", fmt.Sprintf("message %s { string fax = 1; }", c.message), `{}`)
		value := s.protobufOf("u", fmt.Sprintf("message %s { string %s = 1; }", c.message, c.field), `{}`)
		p := s.program(mapping.Config{Fields: "registry", MatchFields: c.matchFields})
		rowsText(t, p, record.Record{Value: value}, onlyColumns)
		if got := p.NoticeSet().Lasting(notice.DoubtfulRename); (len(got) > 0) != c.warns {
			t.Errorf("%+v gives the notices %v", c, got)
		}
	}
}
