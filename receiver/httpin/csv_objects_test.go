package httpin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

const tsvWithHeader = ofType + "text/tab-separated-values; header=present"

func TestSpellingsOfOneTableGiveTheSameObjects(t *testing.T) {
	for name, body := range map[string]string{
		"commas":              "a,b\n1,x y\n2,",
		"semicolons":          "a;b\n1;x y\n2;\n",
		"tabs":                "a\tb\n1\tx y\n2\t\n",
		"pipes":               "a|b\n1|x y\n2|\n",
		"from Windows":        "\ufeffa,b\r\n1,x y\r\n2,\r\n",
		"CR alone":            "a,b\r1,x y\r2,\r",
		"a stated separator":  "sep=:\r\na:b\r\n1:x y\r\n2:",
		"spaces":              " a , b\n1, \"x y\" \n2 ,  ",
		"all quoted":          "\"a\",\"b\"\n\"1\",\"x y\"\n\"2\",\"\"",
		"empty rows":          "\n,\na,b\n \n1,x y\n,\n\n2,\n, ,\"\"\n",
		"empty, unnamed ones": ",a,b,,\n,1,x y,,\n,2,,,",
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(Settings{CSVObjects: &CSVObjects{}})
			sameTexts(t, d.takes(t, events, body, withHeader), `{"a":"1","b":"x y"}`, `{"a":"2","b":null}`)
			sameTexts(t, d.takes(t, events, "b,a\n3,4", withHeader), `{"b":"3","a":"4"}`)
			sameTexts(t, []string{d.log.String()}, "")
		})
	}
}

func TestCellsKeepTheirText(t *testing.T) {
	for name, c := range map[string]struct {
		options            CSVObjects
		header, body, want string
	}{
		"numbers":          {CSVObjects{}, withHeader, "a;b;c\n01234;1,50;12345678901234567890123", `{"a":"01234","b":"1,50","c":"12345678901234567890123"}`},
		"words":            {CSVObjects{}, withHeader, "a,A,c\nnull,true,\\N", `{"a":"null","A":"true","c":"\\N"}`},
		"quotes":           {CSVObjects{}, withHeader, "\"a;\"\"\",b\n\" ,\"\"\r\n\",5\"\x01", `{"a;\"":" ,\"\r\n","b":"5\"\u0001"}`},
		"other separators": {CSVObjects{}, withHeader, "a,b\nx;\"y,|", `{"a":"x;\"y","b":"|"}`},
		"one column":       {CSVObjects{}, withHeader, "a\na", `{"a":"a"}`},
		"a charset":        {CSVObjects{}, withHeader + "; charset=windows-1252", "\xfc\n\x80", `{"ü":"€"}`},
		"TSV":              {CSVObjects{Separator: ';'}, tsvWithHeader, "a,b\tc\td\n\"x\" y\t\"z\"\t\"5", `{"a,b":"\"x\" y","c":"z","d":"\"5"}`},
		"a set separator":  {CSVObjects{Separator: ';'}, withHeader, "a, net;b\n1,50;2", `{"a, net":"1,50","b":"2"}`},
		"kept spaces":      {CSVObjects{KeepSpaces: true}, withHeader, "a, b\n 1 , ", `{"a":" 1 ","b":" "}`},
		"empty strings":    {CSVObjects{KeepEmptyStrings: true}, withHeader, "a,b\n\"\",", `{"a":"","b":null}`},
		"assumed header":   {CSVObjects{AssumeHeader: true}, ofType + "text/csv", "a\n1", `{"a":"1"}`},
		"no header":        {CSVObjects{AssumeHeader: true}, ofType + "text/csv; header=absent", "1,2", "1,2"},
		"no CSV":           {CSVObjects{AssumeHeader: true}, asJSON, "[1]", "1"},
		"only a header":    {CSVObjects{}, withHeader, "a,b\n", ""},
		"nothing":          {CSVObjects{}, withHeader, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := newDesk(Settings{CSVObjects: &c.options}).takes(t, events, c.body, c.header)
			sameTexts(t, []string{strings.Join(got, "\n")}, c.want)
		})
	}
}

func TestAmbiguousTablesStoreNothing(t *testing.T) {
	for name, c := range map[string]struct {
		header, body string
		code         int
		words        string
	}{
		"no declared header": {ofType + "text/csv", "a\n1", 415, "header=present"},
		"a short row":        {withHeader, "a,b\r1,2\rsecret", 400, "found 1 on line 3, but 2"},
		"a decimal comma":    {withHeader, "a,b\n1,50,", 400, "found 3 on line 2, but 2"},
		"a title":            {withHeader, "secret\na;b\n1;2", 400, "remove any title lines"},
		"a padded title":     {withHeader, "secret,\na,b\n1,2", 400, "column 2 has a value on line 2, but no name"},
		"a name twice":       {withHeader, "secret,b, \"secret\"\n1,2,3", 400, "columns 1 and 3"},
		"two separators":     {withHeader, "a,b;c\n1,2;3", 400, "csv.separator"},
		"a wrong separator":  {tsvWithHeader, "a,b\n1,2", 400, "does not use the separator"},
		"joined files":       {withHeader, "a,b\n1,2\n\ufeff\"b\",a\n2,1", 400, "line 3 repeats the header row"},
		"an open quote":      {withHeader, "a\n\"secret\n2", 400, "quoted field on line 2"},
		"text after a quote": {withHeader, "a\n\"5\\\" disk\"", 400, "quoted field on line 2"},
		"a stray CR":         {withHeader, "a\n1\r2\n", 400, "contains a CR"},
		"Latin-1":            {withHeader, "a\n\ufffd\n\xfc", 400, "line 3 is not valid UTF-8"},
		"bare UTF-16":        {withHeader, "a\x00\n\x001\x00", 400, "utf-16le"},
		"too many cells":     {withHeader, strings.Repeat(",", maxColumns), 400, "fewer columns"},
		"gigabytes of names": {withHeader, strings.Repeat("n", 100_000) + strings.Repeat("\n1", 50_000), 413, "5000400000 bytes as JSON"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(Settings{CSVObjects: &CSVObjects{}})
			w := ask(d.Handler, events, c.body, c.header)
			if w.Code != c.code || !strings.Contains(w.Body.String(), c.words) || d.last != nil {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			if shown := fmt.Sprint(&d.log, d.Metrics.Refusals()); strings.Contains(shown, "secret") {
				t.Errorf("the operator sees %s", shown)
			}
		})
	}
}

func TestObjectsCountAgainstTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(Settings{CSVObjects: &CSVObjects{}})
		// The objects take exactly maxBodyBytes.
		body := strings.Repeat("n", 1024-len(`{"":"1"}`)) + strings.Repeat("\n1", testBodyBytes/1024)
		other := &share{of: d.Memory}
		_ = other.take(t.Context(), d.Memory.size-testBodyBytes/2)
		if w := ask(d.Handler, events, body, withHeader); w.Code != http.StatusTooManyRequests {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		other.release()
		d.takes(t, events, body, withHeader)
		if !d.Memory.bytes.TryAcquire(d.Memory.size) {
			t.Error("memory is still held")
		}
	})
}

func TestRepeatsOfObjects(t *testing.T) {
	for _, declared := range []bool{false, true} {
		h := newRig(t).handler()
		settings := h.Settings()
		settings.Declared = declared
		h.Settings = func() Settings { return settings }
		post := func(key, body, want string) {
			t.Helper()
			if w := ask(h, events, body, withHeader, "Idempotency-Key: "+key); !strings.Contains(w.Body.String(), want) {
				t.Errorf("declared %t, key %s, %q: %d %s", declared, key, body, w.Code, w.Body)
			}
		}
		post("text", "a,b\n1,2", `"repeated":false`)
		settings.CSVObjects = &CSVObjects{}
		post("text", "a,b\n1,2", `"repeated":true`)
		post("text", "a,b\n1,3", "different records")
		post("objects", "a,b\n1,2", `"repeated":false`)
		post("objects", "a; b\r\n1; 2", `"repeated":true`)
		post("objects", "b,a\n1,2", "different records")
	}
}
