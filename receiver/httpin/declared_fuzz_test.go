package httpin

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

func piecesOf(f format, body string) (pieces []string, refused *refusal) {
	refused = reading{format: f}.split([]byte(body), func(b []byte) *refusal {
		pieces = append(pieces, string(b))
		return nil
	})
	return pieces, refused
}

// FuzzRows requires that only line ends are left out, and that the rows of encoding/csv stay
// whole.
func FuzzRows(f *testing.F) {
	f.Add("a,\"b\"\"\r\n\"", "5\"\t\"\n;")
	f.Fuzz(func(t *testing.T, a, b string) {
		bare := strings.NewReplacer("\r", "", "\n", "").Replace
		for _, table := range []format{formatCSV, formatTSV} {
			if rows, refused := piecesOf(table, "\n"+a); refused == nil && bare(strings.Join(rows, "")) != bare(a) {
				t.Errorf("%s gives %q", table, rows)
			}
		}
		for _, separator := range ",;\t|" {
			var text strings.Builder
			w := csv.NewWriter(&text)
			w.Comma = separator
			_ = w.WriteAll([][]string{{"", a, b}})
			row := strings.TrimSuffix(text.String(), "\n")
			rows, _ := piecesOf(formatCSV, row+"\r\n"+row)
			sameTexts(t, rows, row, row)
		}
	})
}

// FuzzJSONValues requires the same values as with encoding/json.
func FuzzJSONValues(f *testing.F) {
	f.Add("{\"a\":\"}\\\\\"}{}\r\n[1]\n2\n\"")
	f.Add("true\n\"a\"")
	f.Fuzz(func(t *testing.T, body string) {
		var want []string
		var value json.RawMessage
		for d := json.NewDecoder(strings.NewReader(body)); d.Decode(&value) == nil; {
			want = append(want, string(value))
		}
		if got, refused := piecesOf(formatJSONLines, " "+body); refused == nil {
			sameTexts(t, got, want...)
		}
		got, _ := piecesOf(formatJSONSeq, strings.Join(want, "\n"+recordSeparator)+"\n")
		sameTexts(t, got, want...)
	})
}

// FuzzCharset requires UTF-8 or a refusal, and that any text comes back from UTF-16.
func FuzzCharset(f *testing.F) {
	f.Add("shift_jis", []byte("\x83\x7c"))
	f.Add("utf-16be", []byte("\ufffd😀"))
	f.Fuzz(func(t *testing.T, charset string, body []byte) {
		s := &share{of: NewMemory(1 << 20)}
		if text, refused := s.toUTF8(t.Context(), charset, body, MaxBodyBytes); refused == nil && !utf8.Valid(text) {
			t.Errorf("the text is %q", text)
		}
		want := append([]byte(markUTF8+"a"), bytes.ToValidUTF8(body, nil)...)
		wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().Bytes(want)
		if text, refused := s.toUTF8(t.Context(), "utf-16", wide, MaxBodyBytes); !bytes.Equal(text, want) {
			t.Errorf("UTF-16 gives %q, %v", text, refused)
		}
	})
}

// FuzzProduceRequest requires 200 or 4xx in JSON, and that any key and value come back from
// base64.
func FuzzProduceRequest(f *testing.F) {
	f.Add([]byte(`{"records":[{"k\u0065y":"YQ==","value":null},{"value":[1, {}]}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		d := newDesk(Settings{Declared: true})
		for _, contentType := range []string{proxyJSON, proxyBinary} {
			var answer struct{ Offsets []struct{} }
			d.last = &Post{}
			w := ask(d.Handler, events, string(body), ofType+contentType)
			if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || (w.Code != http.StatusOK && w.Code/100 != 4) ||
				len(answer.Offsets) != len(d.last.Values) || len(answer.Offsets) != len(d.last.RecordKeys) {
				t.Fatalf("%d %s", w.Code, w.Body)
			}
		}
		body = body[:min(len(body), maxRecordKey)]
		key := body[len(body)/2:]
		text, _ := json.Marshal(map[string][]map[string][]byte{"records": {{"key": key, "value": body}}})
		d.takes(t, events, string(text), ofType+proxyBinary)
		if !reflect.DeepEqual([][][]byte{d.last.RecordKeys, d.last.Values}, [][][]byte{{key}, {body}}) {
			t.Errorf("%s gives %+v", text, d.last)
		}
	})
}

// FuzzAttributeValue requires that text stays text, and comes back from both encodings.
func FuzzAttributeValue(f *testing.F) {
	f.Add(`"100% \"€\"`)
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ToValidUTF8(text, "")
		quoted := `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "%", "%25").Replace(text) + `"`
		sameTexts(t, []string{attributeValue(url.PathEscape(text)), attributeValue(quoted)}, text, text)
		if got := attributeValue(text); !utf8.ValidString(got) {
			t.Errorf("the value is %q", got)
		}
	})
}

// FuzzDeclaration requires a warning exactly if the setting would change what a POST stores.
func FuzzDeclaration(f *testing.F) {
	f.Add("text/csv; header=present; charset=latin1", "", "a\n\xfc")
	f.Add("application/json", "1.0", "[1]")
	f.Add("application/jsonl", "", "1\n2")
	f.Fuzz(func(t *testing.T, contentType, version, body string) {
		declared, simple := newDesk(Settings{Declared: true}), newDesk(Settings{})
		headers := []string{ofType + contentType, "Ce-Specversion: " + version}
		ask(declared.Handler, events, body, headers...)
		ask(simple.Handler, events, body, headers...)
		if simple.last != nil && reflect.DeepEqual(simple.last, declared.last) == (simple.log.Len() > 0) {
			t.Errorf("%+v and %+v, with the log %q", simple.last, declared.last, &simple.log)
		}
	})
}
