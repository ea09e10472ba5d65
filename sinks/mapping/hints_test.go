package mapping_test

import (
	"strings"
	"testing"

	"forebay/sinks/mapping"
)

func TestAFieldOfUndecodedTextGetsAHint(t *testing.T) {
	for source, want := range map[string]string{
		`value.country == "DE"`:       "write json(value).country,",
		`value?.country == "DE"`:      "write json(value)?.country,",
		`value["a b"] == 1`:           `write json(value)["a b"],`,
		`key.id == 1`:                 "write json(key).id,",
		`json(value).country == "DE"`: "",
		`value[0:2] == "DE"`:          "",
	} {
		p, err := mapping.Compile(mapping.Config{When: source})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(p.Warnings(), "\n"); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got the warnings %q, want %q", source, got, want)
		}
	}
}

func TestNullGetsAHintAtNil(t *testing.T) {
	for _, word := range []string{"null", "NULL", "None"} {
		_, err := mapping.Compile(mapping.Config{When: "value != " + word})
		if err == nil || !strings.Contains(err.Error(), "write nil instead of "+word) {
			t.Errorf("%s: got %v", word, err)
		}
	}
	if _, err := mapping.Compile(mapping.Config{When: "let null = 1; offset != null"}); err != nil {
		t.Errorf("a variable may have that name: %v", err)
	}
}
