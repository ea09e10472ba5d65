package mapping

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping/internal/shortcut"
)

func pickWord(rng *rand.Rand, words string) string {
	all := strings.Fields(words)
	return all[rng.IntN(len(all))]
}

func randomDocument(rng *rand.Rand, depth int) string {
	if rng.IntN(8) < 1+4*depth {
		return pickWord(rng, `null true false 0 -0 7 -9223372036854775808 9223372036854775808 1.50 -2.5 7.0 1e3 1e999 1e-999 1234567.5
			0.99999999999999999999 1.234567890123457e18 "" "x" "\u0078" "7" "1.5" "NaN" "2024-06-10" "2024-06-10T06:00Z" [] [1.0,{}] nul`)
	}
	var fields []string
	for range rng.IntN(5) {
		fields = append(fields, pickWord(rng, `"a": "b": "\u0061": "A":`)+randomDocument(rng, depth+1))
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func randomExpression(rng *rand.Rand, roots string) string {
	source := pickWord(rng, roots) + pickWord(rng, `.a .a .b ["a"] ?.a .a.b .a?.b .a?.b.a ?.b?.a`)
	if rng.IntN(8) == 0 {
		source = pickWord(rng, roots+" key value offset topic receiver partition timestamp")
	}
	for range rng.IntN(3) {
		source = strings.Replace(pickWord(rng, `int(@) float(@) string(@) scaled(@,2) parseTime(@) parseTime(@,"2006-01-02") (@??-1) (@??"x")
			(@??1.5) (@==7) (@!=nil) (@=="x") (@==true) (@&&key!=nil) (@||false) (@==json(value).b)`), "@", source, 1)
	}
	return source
}

// outcomeOf spells numbers and documents in one way. A shortcut keeps the record's spelling.
func outcomeOf(p *Program, rec *record.Record) (text string) {
	var rows sinks.Rows
	if err := p.MapRows(rec, &rows); err != nil {
		return err.Error()
	}
	for _, row := range rows.List {
		for _, v := range row.Cells {
			if v.Class == typed.JSON || v.Class == typed.Decimal {
				x, _ := p.run.variable(&v)
				v, _ = p.run.cell(x)
			}
			text += fmt.Sprint(v.Class, ":", cellText(&v), " ")
		}
	}
	return text
}

func TestShortcutsAgreeWithTheInterpreter(t *testing.T) {
	rng, compiled := rand.New(rand.NewPCG(1, 2)), 0
	for range 600 {
		c := []Config{{}, {Nils: "pass", TimeZone: "+02:00"}, {Fields: "json"}, {Each: "json(value)"}}[rng.IntN(4)]
		roots := "json(value) json(value) json(key)"
		if c.Each != "" {
			roots = "item"
		} else if rng.IntN(5) == 0 {
			c.When = randomExpression(rng, roots)
		}
		c.Columns = expressions(randomExpression(rng, roots), pickWord(rng, roots)+"?.b")
		fast, err := Compile(c)
		if err != nil {
			continue
		}
		compiled++
		slow := fast.Clone()
		slow.short, slow.filler = newShortcuts(slow), newFiller(slow)
		slow.short.when, slow.short.each = shortcut.GiveUp, shortcut.GiveUp
		clear(slow.short.cells)
		for range 50 {
			rec := valued(randomDocument(rng, 0))
			rec.Key = []byte(randomDocument(rng, 0))
			if rng.IntN(10) == 0 {
				rec.Key = nil
			}
			if c.Each != "" {
				rec.Value = fmt.Appendf(nil, "[%s,%s]", rec.Value, rec.Key)
			}
			if got, want := outcomeOf(fast, rec), outcomeOf(slow, rec); got != want {
				t.Errorf("%+v\nkey %s, value %s:\ngot  %s\nwant %s", c, rec.Key, rec.Value, got, want)
				break
			}
		}
	}
	if compiled < 400 {
		t.Errorf("only %d mappings compiled", compiled)
	}
}

func TestSimpleMappingsAllocateNothing(t *testing.T) {
	rec := valued(`{"id":123456,"name":"a\nb","p":19.99,"at":"2024-06-10T06:00:00Z","day":"1.2.2024","o":{"x":1},"l":[{"n":1},{"n":2}]}`)
	for _, c := range []Config{
		{Fields: "json"},
		{Fields: "json", When: `value != nil && json(value).name != "x"`, Columns: []Column{{Name: "ID"}, {Name: "_offset"}}},
		{Fields: "json", Each: "json(value).l ?? []", Columns: expressions("json(value).id", "index", "item.n")},
		{Columns: expressions(`json(value).name`, `json(value)["o"]?.x`, `json(value).l`, `json(value).no ?? 0`, "offset", "topic", "value")},
		{Columns: expressions(`int(json(value).p)`, `float(json(value).p)`, `string(json(value).p)`, `scaled(json(value).p, 2)`)},
		{Columns: expressions(`parseTime(json(value).at)`, `parseTime(json(value).day, "2.1.2006")`)},
	} {
		p, rows := mustCompile(t, c), new(sinks.Rows)
		if n := testing.AllocsPerRun(50, func() {
			refused, err := sinks.ApplyAll(t.Context(), p, rec, rows)
			if len(rows.List) == 0 {
				t.Fatal(refused, err)
			}
		}); n > 0 {
			t.Errorf("%v allocations for %+v", n, c)
		}
	}
}
