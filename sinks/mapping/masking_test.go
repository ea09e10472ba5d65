package mapping

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/notation"
)

func TestSHA256AndReplaceRegex(t *testing.T) {
	const ofABC = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	gives(t, "abc", map[string]any{
		`sha256(value)`:                               ofABC,
		`sha256(bytes(value))`:                        ofABC,
		`sha256(repeat("a", 1000000))`:                "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0",
		`replaceRegex(value, "(a)(?P<b>b)", "$b$1")`:  "bac",
		`value | replaceRegex("b", "$$" + value)`:     "a$abcc",
		`join(map(["a1"], replaceRegex(#, "1", "")))`: "a",
		`let sha256 = 1; sha256`:                      int64(1),
		`let replaceRegex = 2; replaceRegex`:          int64(2),
	})
}

func TestMaskingFunctionsPassNilOnlyIfAsked(t *testing.T) {
	rec := &record.Record{Value: []byte(`{"pin":4711}`)}
	for _, call := range []string{`sha256(json(value).%s)`, `replaceRegex(json(value).%s, "a", "b")`} {
		absent := fmt.Sprintf(call, "email")
		if _, err := eval(t, absent, valued(string(rec.Value))); err == nil || !strings.Contains(err.Error(), nilAdvice) {
			t.Errorf("%s: %v", absent, err)
		}
		_, err := eval(t, fmt.Sprintf(call, "pin"), valued(string(rec.Value)))
		if err == nil || !strings.Contains(err.Error(), "expects text, but received an int") || strings.Contains(err.Error(), "4711") {
			t.Errorf("%s of a number: %v", call, err)
		}
		p, err := Compile(Config{Nils: "pass", Columns: []Column{{Name: "a", Value: absent}, {Name: "b", Value: absent + ` == nil`}}})
		if err != nil {
			t.Fatal(err)
		}
		var row sinks.Row
		if _, err := p.Clone().Map(rec, &row); err != nil || fmt.Sprint(row.Columns) != "[<nil> true]" {
			t.Errorf("%s gave %v, %v", absent, row.Columns, err)
		}
	}
}

func TestReplaceRegexChecksItsLiterals(t *testing.T) {
	for source, want := range map[string]string{
		`replaceRegex(value, key, "")`:      "string literal",
		`replaceRegex(value, "(", "")`:      "missing closing )",
		`replaceRegex(value, "(a)", "$1x")`: `group "1x"`,
		`replaceRegex(value, "(a)", "$2")`:  `group "2"`,
	} {
		if _, err := Compile(Config{Value: source}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", source, err, want)
		}
	}
}

func TestReplaceRegexAgreesWithGo(t *testing.T) {
	patterns := []string{``, `^`, `$`, `^a`, `(?m)^(.)`, `\b`, `\Ba`, `a*`, `a*?`, `(a)|b`, `(?i)Ä+`, `.`, `\Qa.`, `a|ab|$`, `[^a]*`}
	texts := []string{"", "a", "aaa", "baab a.b", "ä\nÄa\n", "a\xff\xc3a\xe2\x82"}
	for _, source := range patterns {
		p, err := notation.NewPattern(source)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			want := regexp.MustCompile(source).ReplaceAllString(text, "<$0|$1>")
			if got, err := (textLibrary{new(evaluation)}).replaceRegex(text, p, "<$0|$1>"); got != want {
				t.Errorf("%q in %q: got %q, %v, want %q", source, text, got, err, want)
			}
		}
	}
}

func TestReplaceRegexIsMetered(t *testing.T) {
	rescans, err := notation.NewPattern(`a*b|a`)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("a", 1000)
	r := &evaluation{recordState: recordState{account: budget.Account{Work: MaxWork - 10*len(text)}}}
	if _, err := (textLibrary{r}).replaceRegex(text, rescans, ""); !errors.Is(err, budget.ErrWork) {
		t.Errorf("a search that rereads the text for each match: %v", err)
	}
	r = &evaluation{recordState: recordState{account: budget.Account{Bytes: MaxGrowth - 10*len(text)}}}
	if _, err := (textLibrary{r}).replaceRegex(text+"b", rescans, strings.Repeat("$0", 10)); !errors.Is(err, budget.ErrGrowth) {
		t.Errorf("a result beyond the budget: %v", err)
	}
}
