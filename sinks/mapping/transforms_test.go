package mapping_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

const hashKey = "a key for tests"

func hashOf(text string) string {
	mac := hmac.New(sha256.New, []byte(hashKey))
	mac.Write([]byte(text))
	return `"` + hex.EncodeToString(mac.Sum(nil)) + `"`
}

func excluding(paths ...string) mapping.Config { return mapping.Config{Exclude: paths} }
func including(paths ...string) mapping.Config { return mapping.Config{Include: paths} }
func hashing(paths ...string) mapping.Config   { return mapping.Config{Hash: paths, HashKey: hashKey} }

func masking(path string) mapping.Config { return mapping.Config{Mask: sinks.FieldTexts{path: "***"}} }

func renaming(from, to string) mapping.Config {
	return mapping.Config{Rename: sinks.FieldTexts{from: to}}
}

func with(c mapping.Config, change func(*mapping.Config)) mapping.Config {
	change(&c)
	return c
}

func flattened(c mapping.Config) mapping.Config {
	return with(c, func(c *mapping.Config) { c.Flatten = "_" })
}

func mapped(t *testing.T, c mapping.Config, rec record.Record, rows sinks.Rows) string {
	t.Helper()
	p, err := mapping.Compile(c)
	if err != nil {
		return "refused: " + err.Error()
	}
	first := rowsText(t, p, rec, rows)
	if again := rowsText(t, p, rec, rows); again != first {
		t.Errorf("the record gave %s, and then %s", first, again)
	}
	return first
}

func TestTransforms(t *testing.T) {
	for name, c := range map[string]struct {
		config      mapping.Config
		value, want string
	}{
		"exclude":                   {excluding("ssn"), `{"id":1.50,"ssn":"x"}`, `{"id":1.50}`},
		"other spellings":           {excluding("pass_word"), `{"id":1,"PassWord":"x","_password":"y","pass\u0077ord":"z"}`, `{"id":1}`},
		"a repeated field":          {masking("a"), `{"a":1,"a":2}`, `{"a":"***","a":"***"}`},
		"a path":                    {excluding("user.ssn"), `{"User":{"SSN":1,"n":2},"ssn":3}`, `{"User":{"n":2},"ssn":3}`},
		"a name with dots":          {excluding("user.ssn", "card"), `{"user.ssn":1,"card.cvc":2,"user.n":3}`, `{"user.n":3}`},
		"through lists":             {masking("a.b"), `{"a":[{"b":1},[{"b":2}],3,null]}`, `{"a":[{"b":"***"},[{"b":"***"}],3,null]}`},
		"into a text":               {excluding("a.b"), `{"a":"{\"b\":1,\"c\":2}"}`, `{"a":"{\"c\":2}"}`},
		"into a broken text":        {excluding("a.b"), `{"a":"{\"b\":1"}`, "refused: hide the entire field"},
		"include":                   {including("id", "a.b"), `{"id":{"x":1},"a":{"b":1,"c":2},"d":3}`, `{"id":{"x":1},"a":{"b":1}}`},
		"include of a scalar":       {including("a.b", "c.d"), `{"a":"secret","c":["secret",{"d":1}]}`, `{"c":[null,{"d":1}]}`},
		"include prefers its name":  {including("id", "user_id"), `{"_id":1,"id":2,"userId":3}`, `{"id":2,"userId":3}`},
		"include and exclude":       {with(including("a"), func(c *mapping.Config) { c.Exclude = []string{"a.b"} }), `{"a":{"b":1,"c":2}}`, `{"a":{"c":2}}`},
		"null stays null":           {with(hashing("a"), func(c *mapping.Config) { c.Mask = sinks.FieldTexts{"b": ""} }), `{"a":null,"b":null}`, `{"a":null,"b":null}`},
		"hash":                      {hashing("a", "b.c", "n"), `{"a":"é","b":{"c":"\u00e9"},"n":42}`, `{"a":` + hashOf("é") + `,"b":{"c":` + hashOf("é") + `},"n":` + hashOf("42") + `}`},
		"rename":                    {renaming("ssn", "tax_id"), `{"SSN":1}`, `{"tax_id":1}`},
		"rename within an object":   {renaming("a.b", "c"), `{"a":[{"b":1}]}`, `{"a":[{"c":1}]}`},
		"rename prefers its name":   {renaming("id", "n"), `{"_id":1,"id":2}`, `{"_id":1,"n":2}`},
		"a swap":                    {mapping.Config{Rename: sinks.FieldTexts{"a": "b", "b": "a"}}, `{"a":1,"b":2}`, `{"b":1,"a":2}`},
		"rename onto a field":       {renaming("a", "b"), `{"a":1,"b":2}`, `refused: two fields are named "b"`},
		"rename onto a member":      {renaming("o.a", "b"), `{"o":{"a":1,"b":2}}`, `refused: two fields are named "b"`},
		"mask before rename":        {with(masking("a"), func(c *mapping.Config) { c.Rename = sinks.FieldTexts{"a": "b"} }), `{"a":1}`, `{"b":"***"}`},
		"flatten":                   {flattened(excluding("a.b.d")), `{"a":{"b":{"c":1,"d":2},"l":[{"x":1}],"e":{}}}`, `{"a_b_c":1,"a_l":[{"x":1}]}`},
		"flatten after rename":      {flattened(mapping.Config{Rename: sinks.FieldTexts{"a": "x", "a.b": "y"}}), `{"a":{"b":1}}`, `{"x_y":1}`},
		"flatten of a masked field": {flattened(masking("a")), `{"a":{"b":1}}`, `{"a":"***"}`},
		"flatten onto a field":      {flattened(mapping.Config{}), `{"a":{"b":1},"a_b":2}`, `refused: two fields are named "a_b"`},
		"a byte order mark":         {excluding("a"), "\ufeff{\"a\":1}", `{}`},
		"no JSON":                   {excluding("a"), `a=1`, "refused: not valid JSON"},
		"a JSON string":             {excluding("a"), `"{\"a\":1}"`, "refused: JSON"},
		"an Avro record":            {excluding("a"), "\x00\x00\x00\x00\x01\x02a", `refused: fields = "registry"`},
	} {
		for _, c.config.Fields = range []string{"", "json"} {
			t.Run(name+" "+c.config.Fields, func(t *testing.T) {
				expectText(t, mapped(t, c.config, record.Record{Value: []byte(c.value)}, sinks.Rows{}), c.want)
			})
		}
	}
	expectText(t, mapped(t, excluding("a"), record.Record{Value: []byte(`[{"a":1,"b":2},{}]`)}, sinks.Rows{}), `[{"b":2},{}]`)
	expectText(t, mapped(t, excluding("a"), record.Record{}, sinks.Rows{}), "")
}

// A transformer remembers the layouts of earlier records, which must not change what a record gives.
func TestTransformsDoNotDependOnEarlierRecords(t *testing.T) {
	c := mapping.Config{
		Fields: "json", Flatten: "_", Exclude: []string{"x", "a.x"}, Mask: sinks.FieldTexts{"m": "***"}, Rename: sinks.FieldTexts{"r": "b", "id": "n"},
	}
	members := strings.Fields(`"a":{"b":1} "a":{"x":1,"c":{"b":2}} "a":null "a":3 "a_b":4 "a_c_b":5 "b":6 "r":7 "r":{"b":8} "b_b":9 "x":0 "m":1 "id":2 "_id":3`)
	p, err := mapping.Compile(c)
	if err != nil {
		t.Fatal(err)
	}
	random, chosen := rand.New(rand.NewPCG(1, 2)), slices.Clone(members[:3])
	for range 3000 {
		chosen[random.IntN(len(chosen))] = members[random.IntN(len(members))]
		rec := record.Record{Value: []byte("{" + strings.Join(chosen, ",") + "}")}
		if got, want := rowsText(t, p, rec, sinks.Rows{}), mapped(t, c, rec, sinks.Rows{}); got != want {
			t.Fatalf("%s gives %s, but on its own %s", rec.Value, got, want)
		}
	}
}

func TestExpressionsPassOnOnlyTheHiddenValuesThatTheyName(t *testing.T) {
	const user = `{"id":1,"user":{"ssn":"secret","mail":"m"},"items":[{"card":"secret","n":1}]}`
	base := mapping.Config{Fields: "json", Exclude: []string{"user.ssn", "items.card"}, Hash: []string{"user.mail"}, HashKey: hashKey}
	hidden := `{"id":1,"items":[{"n":1}],"user":{"mail":` + hashOf("m") + `}}`
	column := func(value string) mapping.Config {
		return with(base, func(c *mapping.Config) { c.Columns, c.Rest = []mapping.Column{{Name: "c", Value: value}}, "_rest" })
	}
	value := func(fields, value string) mapping.Config {
		return with(base, func(c *mapping.Config) { c.Fields, c.Value = fields, value })
	}
	each := func(fields, each string) mapping.Config {
		return with(base, func(c *mapping.Config) { c.Fields, c.Each = fields, each })
	}
	for name, c := range map[string]struct {
		config mapping.Config
		want   string
	}{
		"a named value":       {column(`json(value).user.ssn`), `"secret"`},
		"a value in a loop":   {column(`let d = json(value); join(map(d.items, .card))`), `"secret"`},
		"an object":           {column(`json(value).user`), `{"mail":` + hashOf("m") + `}`},
		"a list":              {column(`filter(json(value).items, .n > 0)`), `[{"n":1}]`},
		"a new value":         {value("", `toJSON(json(value))`), hidden},
		"with fields":         {value("json", `toJSON(json(value))`), hidden},
		"a wrapped value":     {value("", `toJSON({o: json(value)})`), `{"o":` + hidden + `}`},
		"the undecoded value": {value("", `len(value) > 0 ? value : nil`), `"user":{"mail":` + hashOf("m") + `}`},
		"items":               {each("json", `json(value).items`), `{"n":1}`},
		"items as values":     {each("", `json(value).items`), `{"n":1}`},
		"an item in a list":   {each("json", `[json(value).user]`), `{"mail":` + hashOf("m") + `}`},
		"the record as item":  {each("", `[json(value)]`), hidden},
	} {
		t.Run(name, func(t *testing.T) {
			got := mapped(t, c.config, record.Record{Value: []byte(user)}, sinks.Rows{})
			if !strings.Contains(got, c.want) || strings.Count(got, "secret") != strings.Count(c.want, "secret") {
				t.Errorf("got %s, want %s in it and no other secret", got, c.want)
			}
		})
	}
}

func TestEventsHideFieldsFromExpressionsToo(t *testing.T) {
	s := newShop(t)
	row := `{"id":1,"ssn":"secret","user":{"ssn":"secret"}}`
	inner := avroRecord("User", `{"name":"ssn","type":"string"}`)
	avro := s.avroOf("r", avroRecord("R", `{"name":"id","type":"int"}`, `{"name":"ssn","type":"string"}`, `{"name":"user","type":`+inner+`}`),
		map[string]any{"id": 1, "ssn": "secret", "user": map[string]any{"ssn": "secret"}})
	for _, c := range []struct {
		config       mapping.Config
		value, whole string
	}{
		{mapping.Config{Unwrap: "debezium"}, `{"op":"u","before":` + row + `,"after":` + row + `}`, "json(value)"},
		{mapping.Config{Unwrap: "connect"}, `{"schema":null,"payload":` + row + `}`, "json(value)"},
		{mapping.Config{Unwrap: "debezium-flat"}, row, "json(value)"},
		{ofRegistry, string(avro), "decode(value)"},
	} {
		for _, value := range []string{"", "toJSON(row)", "toJSON(" + c.whole + ")", "row.id == 1 ? value : nil"} {
			c.config.Exclude, c.config.Value = []string{"ssn", "user.ssn"}, value
			c.config.Columns = []mapping.Column{{Name: "a", Value: "row"}, {Name: "b", Value: "row.user"}, {Name: "c", Value: c.whole}}
			got := rowsText(t, s.program(c.config), record.Record{Value: []byte(c.value)}, sinks.Rows{})
			if strings.Contains(got, "secret") || strings.Count(got, `"id":1`) < 3 {
				t.Errorf("%s%s with value = %q gave %s", c.config.Fields, c.config.Unwrap, value, got)
			}
		}
	}
}

func TestTransformsOfKeys(t *testing.T) {
	s := newShop(t)
	upsert := func(key ...string) sinks.Rows {
		return sinks.Rows{Keyed: true, DeleteOnNil: true, KeyNames: key, ColumnsOnly: true}
	}
	renamed := flattened(with(hashing("user.mail"), func(c *mapping.Config) { c.Rename = sinks.FieldTexts{"user.mail": "ref"} }))
	for name, c := range map[string]struct {
		config     mapping.Config
		key, value string
		rows       sinks.Rows
		want       string
	}{
		"a hashed key":       {hashing("mail"), `{"mail":"m"}`, "", upsert("mail"), "delete mail:=" + hashOf("m")},
		"a hashed plain key": {hashing("mail"), "m", "", upsert("mail"), "delete mail:=" + hashOf("m")},
		"under a new name":   {renamed, "m", "", upsert("user_ref"), "delete user_ref:=" + hashOf("m")},
		"a renamed key":      {renaming("id", "n"), `{"id":7}`, "", upsert("n"), "delete n:=7"},
		"a renamed plain":    {with(renaming("id", "n"), func(c *mapping.Config) { c.Include = []string{"id"} }), "7", "", upsert("n"), "delete n:=7"},
		"a masked key":       {masking("mail"), `{"mail":"m"}`, "", upsert("mail"), "refused: rows would be merged"},
		"a masked plain key": {masking("mail"), "m", "", upsert("mail"), "refused: rows would be merged"},
	} {
		for _, c.config.Fields = range []string{"json", "registry"} {
			t.Run(name+" "+c.config.Fields, func(t *testing.T) {
				expectText(t, rowsText(t, s.program(c.config), record.Record{Key: []byte(c.key)}, c.rows), c.want)
			})
		}
	}
	// The sink must still see that the record's key is longer than its own.
	p := s.program(with(excluding("shop"), func(c *mapping.Config) { c.Fields = "registry" }))
	expectText(t, rowsText(t, p, record.Record{Key: []byte(`{"shop":"secret","id":7}`)}, upsert("id")), "delete shop:=absent id:=7")

	// The rules name the field mail, and the key column has its earlier name.
	aliased := record.Record{Key: []byte("m"), Value: s.avroOf("users", avroRecord("R", `{"name":"mail","aliases":["login"],"type":"string"}`), map[string]any{"mail": "m"})}
	for want, c := range map[string]mapping.Config{
		"refused: would not match its row": hashing("mail"), "refused: rows would be merged": masking("mail"), "mail:string=" + hashOf("m"): hashing("login"),
	} {
		c.Fields = "registry"
		expectText(t, rowsText(t, s.program(c), aliased, upsert("login")), want)
	}
}

func TestANullStructGivesNullForEachFlattenedColumn(t *testing.T) {
	s := newShop(t)
	address := avroRecord("A", `{"name":"city","type":"string"}`, `{"name":"zip","type":"int"}`)
	schema := avroRecord("R", `{"name":"a","type":["null",`+address+`]}`, `{"name":"m","type":{"type":"map","values":"int"}}`)
	p := s.program(mapping.Config{Fields: "registry", Flatten: "_", Mask: sinks.FieldTexts{"a.zip": "*"}})
	expectText(t, rowsText(t, p, record.Record{Value: s.avro(schema, 0, 0)}, onlyColumns), "a_city:string=null a_zip:string=null m:json={}")
}

func TestMistakesInTransforms(t *testing.T) {
	pinned := &sinks.SchemaColumns{Subject: "s", Version: 1}
	for want, c := range map[string]mapping.Config{
		"is required when hash is set":            {Hash: []string{"a"}},
		"has no effect without hash":              {Fields: "json", HashKey: "k"},
		"no field would be kept":                  {Fields: "json", Include: []string{}},
		`invalid path "a..b"`:                     excluding("a..b"),
		`invalid path "a[0].b"`:                   excluding("a[0].b"),
		`invalid path "a.*"`:                      excluding("a.*"),
		"which is also listed in exclude":         with(masking("S_SN"), func(c *mapping.Config) { c.Exclude = []string{"ssn"} }),
		"an empty name":                           renaming("a", ""),
		`replace it with fields`:                  with(excluding("a"), func(c *mapping.Config) { c.Schema = pinned }),
		"requires schemaFile":                     {Fields: "avro"},
		"no schema registry is available":         {Fields: "registry"},
		"has no effect without fields = \"avro\"": {Fields: "json", SchemaFile: "a.avsc"},
	} {
		if _, err := mapping.Compile(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestWarningsOfTheUndecodedValue(t *testing.T) {
	for source, warns := range map[string]bool{
		"value": true, "upper(value)": true, "toJSON({raw: value})": true,
		"json(value).id": false, `value == nil ? "" : string(len(value))`: false,
	} {
		p, err := mapping.Compile(with(excluding("a"), func(c *mapping.Config) { c.Columns = []mapping.Column{{Name: "c", Value: source}} }))
		if err != nil || (len(p.Warnings()) > 0) != warns {
			t.Errorf("%s: got %v, want a warning: %t", source, err, warns)
		}
	}
}

func TestUnseenFields(t *testing.T) {
	s := newShop(t)
	c := mapping.Config{
		Exclude: []string{"ID", "items.price", "price"}, Mask: sinks.FieldTexts{"items.snn": "*"}, Flatten: "_",
		Registries: map[string]sinks.Registry{"main": s.settings},
	}
	document := []byte(`{"id":1,"items":[{},{"price":1}]}`)
	for name, of := range map[string]struct {
		config mapping.Config
		value  []byte
	}{
		"JSON":                {c, document},
		"items of JSON":       {with(c, func(c *mapping.Config) { c.Fields, c.Each = "json", "json(value).items" }), document},
		"Avro without items":  {with(c, func(c *mapping.Config) { c.Fields = "registry" }), s.avro(itemsAvro, 2, 0)},
		"items of a function": {with(c, func(c *mapping.Config) { c.Fields, c.Each = "json", "avro(value).items" }), s.basket()},
	} {
		warnings, err := mapping.UnseenFields(t.Context(), of.config, []record.Record{{Value: []byte("broken")}, {}, {Value: of.value}})
		for i := range warnings {
			warnings[i], _, _ = strings.Cut(warnings[i], " sampled")
		}
		want := []string{`mapping.exclude lists "price", but none of the 1`, `mapping.mask lists "items.snn", but none of the 1`}
		if diff := cmp.Diff(want, warnings); diff != "" || err != nil {
			t.Errorf("%s: %v %s", name, err, diff)
		}
	}
}

// FuzzTransforms puts a marker into hidden fields at every depth of any document.
func FuzzTransforms(f *testing.F) {
	for _, seed := range []string{`{"b":[1,{"c":{"d":"x"}}],"a":{"b":"{\"k\":1}"}}`, `[{"a":[[{}]]},{"a.b":1}]`, `{"a":{"x":1},"b":2}`} {
		f.Add([]byte(seed))
	}
	p, err := mapping.Compile(mapping.Config{
		Exclude: []string{"k", "b.c.k"}, Mask: sinks.FieldTexts{"a.k": "*"}, Hash: []string{"a.b.k"}, HashKey: hashKey,
		Rename: sinks.FieldTexts{"a.x": "y", "b": "z"}, Flatten: ".",
	})
	if err != nil {
		f.Fatal(err)
	}
	const marker = "hidden marker"
	f.Fuzz(func(t *testing.T, doc []byte) {
		var tree any
		if json.Unmarshal(doc, &tree) == nil && !bytes.Contains(doc, []byte(`\u`)) && !bytes.Contains(doc, []byte(marker)) {
			for _, path := range [][]string{{}, {"a"}, {"a", "b"}, {"b", "c"}} {
				plant(tree, path, marker)
			}
			doc, _ = json.Marshal(tree) // it came from JSON
		} else if bytes.Contains(doc, []byte("marker")) {
			return
		}
		var rows sinks.Rows
		if _, err := sinks.ApplyAll(t.Context(), p, &record.Record{Value: doc}, &rows); err != nil {
			t.Fatal(err)
		}
		for _, row := range rows.List {
			if row.Value != nil && (!json.Valid(row.Value) || bytes.Contains(row.Value, []byte(marker))) {
				t.Fatalf("%s gave %s", doc, row.Value)
			}
		}
	})
}

// plant gives each object at a path the member K.
func plant(tree any, path []string, text string) {
	switch tree := tree.(type) {
	case []any:
		for _, element := range tree {
			plant(element, path, text)
		}
	case map[string]any:
		if len(path) == 0 {
			tree["K"] = text
		} else {
			plant(tree[path[0]], path[1:], text)
		}
	}
}
