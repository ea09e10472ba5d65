package httpin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func withNumbers(decimal, thousands string, textColumns ...string) Settings {
	return Settings{CSVObjects: &CSVObjects{Numbers: &CSVNumbers{Decimal: decimal, Thousands: thousands, TextColumns: textColumns}}}
}

func TestSeparatorsConvertNumbers(t *testing.T) {
	for name, c := range map[string]struct {
		settings   Settings
		body, want string
	}{
		"thousands":      {withNumbers(",", "."), "a;b\n1.500;2.000", `{"a":"1500","b":"2000"}`},
		"decimals":       {withNumbers(",", "."), "a,b\n\"-1.234,50\",\" 0,5 \"", `{"a":"-1234.50","b":"0.5"}`},
		"other text":     {withNumbers(",", "."), "a;b;c;d\n01234;01.02.2024;1,5 kg;", `{"a":"01234","b":"01.02.2024","c":"1,5 kg","d":null}`},
		"a text column":  {withNumbers(",", ".", "SKU"), "sku;b\n100.200;100.200", `{"sku":"100.200","b":"100200"}`},
		"a point":        {withNumbers(".", ""), "a;b\n1.500;1,500", `{"a":"1.500","b":"1,500"}`},
		"grouping comma": {withNumbers(".", ","), "a;b\n1.500;1,500", `{"a":"1.500","b":"1500"}`},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(c.settings)
			sameTexts(t, d.takes(t, events, c.body, withHeader), c.want)
			sameTexts(t, []string{d.log.String()}, "")
		})
	}
}

func TestNumbersThatContradictTheSeparatorsStoreNothing(t *testing.T) {
	for name, c := range map[string]struct {
		settings    Settings
		body, words string
	}{
		"a decimal point": {withNumbers(",", "."), "secret;b\n1,5;x\n77.75;x", "on line 3"},
		"no thousands":    {withNumbers(",", ""), "secret;b\n77.750;x", "csv.thousandsSeparator"},
		"IP addresses":    {withNumbers(",", "."), "secret;b\n192.168.100.200;x\n10.0.0.1;x", "csv.textColumns"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(c.settings)
			w := ask(d.Handler, events, c.body, withHeader)
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.words) || d.last != nil {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			if shown := fmt.Sprint(&d.log); strings.Contains(shown, "secret") || strings.Contains(shown, "77.75") {
				t.Errorf("the operator sees %s", shown)
			}
		})
	}
}

func TestAmbiguousNumbersAreReported(t *testing.T) {
	for body, want := range map[string]string{
		"a;b\n1.500;2.000":          "a",
		"a\tb\nx\t-2.000":           "b",
		"a\n1.500":                  "a",
		"a;b\n1.500;19.90":          "a",
		"a,b\n1.500,\"0,5\"":        "a",
		"a;b\n1.500;\n1.5;\n1,5;":   "a",
		"a,b\n1.500,2.000":          "",
		"a;b\n1.500;x\n0.125;x":     "",
		"a;b\n19.90;01.02.2024":     "",
		"a;sku\n1,50;100.200":       "",
		"a;b\n1500;192.168.100.200": "",
	} {
		d := newDesk(withNumbers("", "", "sku"))
		var got CSVBody
		d.SawCSV = func(body CSVBody) { got = body }
		d.takes(t, events, body, withHeader)
		logged := strings.Contains(d.log.String(), "csv.decimalSeparator")
		if got.AmbiguousColumn != want || got.Offset != 7 || logged != (want != "") {
			t.Errorf("%q gives %+v and the log %q, want column %q", body, got, &d.log, want)
		}
	}
}

func TestARepeatIsRecognizedAfterTheSeparatorsAreSet(t *testing.T) {
	h := newRig(t).handler()
	settings := h.Settings()
	h.Settings = func() Settings { return settings }
	post := func(key, body, want string) {
		t.Helper()
		if w := ask(h, events, body, withHeader, "Idempotency-Key: "+key); !strings.Contains(w.Body.String(), want) {
			t.Errorf("key %s, %q: %d %s", key, body, w.Code, w.Body)
		}
	}
	post("text", "a;b\n1.500;2", `"repeated":false`)
	settings.CSVObjects = &CSVObjects{}
	post("objects", "a;b\n1.500;2", `"repeated":false`)
	settings.CSVObjects = withNumbers(",", ".").CSVObjects
	post("text", "a;b\n1.500;2", `"repeated":true`)
	post("objects", "a;b\n1.500;2", `"repeated":true`)
	post("objects", "a;b\n1.501;2", "different records")
}
