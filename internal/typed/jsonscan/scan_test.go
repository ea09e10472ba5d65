package jsonscan

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"forebay/internal/typed"
)

// usual has every form that skim takes.
const usual = `{"id":-10.25,"ö\"":["a longer text, with \\ and \n",0,[],{},[true,false]],"":{"a":null,"b":"!"}}`

func seeds() []string {
	return []string{
		`{"a":1,"a":-0,"b":[true,false,null,{}],"long name with \"quotes\"":"größe \u00e9\ud83d\ude00\n\\"}`,
		` [ 9223372036854775807, -9223372036854775808, 18446744073709551616, 1.50, -1e+3, 0.1E-2, [[]] ] `,
		`"0123456789abcdef"`, `10`,
		usual, strings.NewReplacer(",", ", ", ":", ": ").Replace(usual),
		strings.Repeat(`{"":[`, 32) + "0" + strings.Repeat("]}", 32),
	}
}

// tree reads a value level by level, into the types of encoding/json.
func tree(t *testing.T, s *Scanner, v typed.Value) any {
	t.Helper()
	if v.Class == typed.Int || v.Class == typed.Decimal {
		return json.Number(v.AppendText(nil))
	}
	if v.Class != typed.JSON {
		return v.Plain()
	}
	if fields, err := s.Object(nil, v.Bytes); err == nil {
		object := map[string]any{}
		for _, f := range fields {
			object[string(f.Name)] = tree(t, s, f.Value)
		}
		return object
	}
	elements, err := s.List(nil, v.Bytes)
	if err != nil {
		t.Fatalf("%q: %v", v.Bytes, err)
	}
	list := []any{}
	for _, element := range elements {
		list = append(list, tree(t, s, element))
	}
	return list
}

func compare(t *testing.T, doc []byte) {
	t.Helper()
	var compact bytes.Buffer
	if IsCompact(doc) && (json.Compact(&compact, doc) != nil || compact.Len() != len(doc)) {
		t.Fatalf("%q passes for compact", doc)
	}
	var s Scanner
	v, err := s.Value(doc)
	if err != nil && (strings.Contains(err.Error(), "unpaired UTF-16 surrogate") || strings.Contains(err.Error(), "levels deep")) {
		return // encoding/json is more lenient
	}
	if valid := json.Valid(doc) && utf8.Valid(doc); valid != (err == nil) {
		t.Fatalf("%q: valid is %v, but the error is %v", doc, valid, err)
	}
	if err != nil {
		_, noObject := s.Object(nil, doc)
		if _, noList := s.List(nil, doc); noObject == nil || noList == nil {
			t.Fatalf("%q is taken for an object or a list", doc)
		}
		return
	}
	var want any
	decoder := json.NewDecoder(bytes.NewReader(doc))
	decoder.UseNumber()
	err = decoder.Decode(&want)
	if got := tree(t, &s, v); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%q gave %v, want %v (%v)", doc, got, want, err)
	}
}

func TestDamagedDocumentsAgainstEncodingJSON(t *testing.T) {
	const alphabet = "{}[]\",:\\u019d.eE+-_ \n\x00\x1f\x7f\xc3\xff"
	rng := rand.New(rand.NewPCG(1, 2))
	for _, seed := range seeds() {
		for end := range len(seed) + 1 {
			compare(t, []byte(seed[:end]))
		}
		for range 10_000 {
			doc := []byte(seed)
			for range 1 + rng.IntN(2) {
				at, c := rng.IntN(len(doc)), rng.IntN(len(alphabet))
				doc = slices.Replace(doc, at, at+rng.IntN(2), []byte(alphabet[c:c+rng.IntN(2)])...)
			}
			compare(t, doc)
		}
	}
}

func FuzzScanner(f *testing.F) {
	for _, seed := range seeds() {
		f.Add([]byte(seed))
	}
	f.Fuzz(compare)
}

func TestAUsualDocumentIsSkimmed(t *testing.T) {
	if !IsCompact([]byte(usual)) {
		t.Error("skim gives up")
	}
}

func TestEveryByteAtEveryPlace(t *testing.T) {
	for at := range len(usual) {
		doc := []byte(usual)
		for c := range 256 {
			doc[at] = byte(c)
			compare(t, doc)
		}
	}
}

func TestNumbersOfEveryLengthBeforeEveryByte(t *testing.T) {
	for _, digits := range []string{"98765432109876543210", "10000000900000009000"} {
		for length := range len(digits) + 1 {
			for c := range 256 {
				compare(t, append(append([]byte("["+digits[:length]), byte(c)), "7       ]"...))
			}
		}
	}
}
