package propose

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/sinks"
)

// values sums up one column.
type values struct {
	infer.Values
	// count leaves out nil. texts counts the texts, and floats the numbers that a float holds.
	count, texts, floats int
	// times counts the texts that are times, by kind. units counts the numbers that would be a
	// recent time, by unit. zeros often stand for "never".
	times map[string]int
	units map[typed.Unit]int
	zeros int
	// example is the last number that counts in units.
	example int64
	// nanos is true if some time would have digits beyond the microsecond.
	nanos bool
	// stated is true if a schema has given the kind. binary is true if some number was a float.
	stated, binary bool
}

var beyondMicros = regexp.MustCompile(`[.,]\d{6}0*[1-9]`)

func (s *values) add(v *typed.Value, kind string) {
	s.Add(v, kind)
	s.stated = s.stated || kind != ""
	if v.IsNil() || v.Class == typed.Unchanged {
		return
	}
	s.count++
	if s.count == 1 {
		s.times, s.units = map[string]int{}, map[typed.Unit]int{}
	}
	s.binary = s.binary || v.Class == typed.Float
	if v.IsNumber() {
		s.addNumber(v)
	} else if v.Class == typed.Text {
		s.texts++
		s.times[timeKind(*v)]++
		s.nanos = s.nanos || (s.times[""] == 0 && beyondMicros.Match(v.Bytes))
	}
}

func (s *values) addNumber(v *typed.Value) {
	text := v.AppendText(nil)
	if _, same := typed.SameFloat(text); same && (v.Class != typed.Int || (v.Int >= -1<<53 && v.Int <= 1<<53)) {
		s.floats++
	}
	n := v.Int
	if v.Class == typed.Int {
		s.Whole = max(s.Whole, len(text))
	} else {
		f, _ := strconv.ParseFloat(string(text), 64) // an infinity is cut like any large number
		n = int64(max(-1, min(f, 9e18)))
	}
	if unit := typed.LikelyUnit(n); unit != "" && (v.Class == typed.Int || unit == typed.Seconds) {
		s.units[unit]++
		s.example, s.nanos = n, s.nanos || (unit == typed.Nanos && n%1000 != 0) || s.Places > 6
	} else if v.Class == typed.Int && n == 0 {
		s.zeros++
	}
}

// timeKind returns the kind of time that takes a text such as 2026-03-01…, or "".
func timeKind(v typed.Value) string {
	parsed, ok := typed.ParseTime(v.Bytes)
	if !ok || len(v.Bytes) < len("2026-03-01") || v.Bytes[4] != '-' {
		return ""
	}
	kind := map[typed.Class]string{typed.Time: sinks.KindMicros, typed.Local: sinks.KindLocal, typed.Date: sinks.KindDate}[parsed.Class]
	if typed.Convert(new(sinks.TypeOf(kind)), &typed.Rules{Strict: true}, &v) != nil {
		return ""
	}
	return kind
}

// choose gives a column its type, unit and note. zoned is true if the mapping has a time zone.
func (s *values) choose(c *Column, to Target, zoned bool) {
	kind, words := s.Kind, wordsOf(c.Name)
	switch {
	case kind == "":
		kind = colkind.String.Name()
		c.Note = "guess: no record has a value for this field"
	case s.stated:
	case s.texts == s.count:
		kind = colkind.String.Name()
	case kind == colkind.String.Name():
		c.Note = "the values have mixed types"
	case kind == colkind.Int.Name() && namesMoney(words):
		kind = sinks.KindDecimal
		c.Note = "guess: the name suggests decimals, although all values are integers"
	}
	if kind == sinks.KindDecimal {
		kind = s.decimal(to)
	}
	c.Type = sinks.TypeName(kind)
	switch kind, unit := s.time(words, zoned); {
	case kind == "":
	case s.nanos && !to.isSQL():
		c.Note = Column{Type: sinks.TypeName(kind), Unit: unit}.keys() + " would drop the nanoseconds"
	case unit != "":
		c.Type, c.Unit = sinks.TypeName(kind), unit
		v := typed.Value{Class: typed.Int, Int: s.example}
		_ = typed.Convert(new(sinks.TypeOf(kind)), &typed.Rules{Unit: unit}, &v) // cannot fail
		c.Note = fmt.Sprintf("guess: %d is %s", s.example, v.AppendText(nil))
	default:
		c.Type = sinks.TypeName(kind)
	}
	if s.Connect && c.Note == "" && kind != colkind.Bool.Name() {
		c.Note = "guess: the events have no schema, so check the type in the source table"
	}
}

// time returns the kind of time that all values are, or "".
func (s *values) time(words []string, zoned bool) (string, typed.Unit) {
	for kind, n := range s.times {
		if n == s.count && kind == sinks.KindLocal && zoned {
			return sinks.KindMicros, ""
		} else if n == s.count {
			return kind, ""
		}
	}
	unit := typed.LikelyUnit(s.example)
	switch {
	case unit == "" || s.units[unit]+s.zeros < s.count || !namesTime(words, unit):
		return "", ""
	case unit == typed.Days:
		return sinks.KindDate, unit
	}
	return sinks.KindMicros, unit
}

// decimal returns a kind that keeps all digits, with room for more. "" leaves it to the sink.
func (s *values) decimal(to Target) string {
	const (
		parquetDigits, spare    = 38, 3
		mysqlWhole, mysqlPlaces = 35, 30
	)
	switch {
	case to.isSQL() && (!to.HasDecimals || s.Whole > mysqlWhole || s.Places > mysqlPlaces):
		return ""
	case to.isSQL() || s.binary:
		return sinks.KindDecimal
	}
	fits := func(places int) bool { return s.Places+spare <= places && s.Whole+spare <= parquetDigits-places }
	switch {
	case fits(9):
		return sinks.DecimalKind(parquetDigits, 9)
	case s.floats == s.count && s.Places > 12: // a longer tail of a float will come
		return colkind.Float.Name()
	case fits(18):
		return sinks.DecimalKind(parquetDigits, 18)
	case fits(s.Places + spare):
		return sinks.DecimalKind(parquetDigits, s.Places+spare)
	case s.floats == s.count:
		return colkind.Float.Name()
	}
	return colkind.String.Name()
}

var word = regexp.MustCompile(`\p{Lu}?\p{Ll}+|\p{Lu}+`)

// wordsOf splits a name such as createdAt or CREATED_AT into words of lower case.
func wordsOf(name string) []string {
	return strings.Fields(strings.ToLower(strings.Join(word.FindAllString(name, -1), " ")))
}

func among(words []string, list string) bool {
	return slices.ContainsFunc(strings.Fields(list), func(w string) bool { return slices.Contains(words, w) })
}

func last(words []string) []string { return words[max(0, len(words)-1):] }

func namesMoney(words []string) bool { return among(last(words), "price amount cost balance fee") }

// namesTime asks more of a name for days, because many counts are as large as a date.
func namesTime(words []string, unit typed.Unit) bool {
	switch {
	case among(last(words), "id by count") || among(words, "duration elapsed latency uptime runtime cpu per"):
		return false
	case unit == typed.Days:
		return among(last(words), "date day on birthday birthdate born dob") || among(words, "birth")
	}
	return among(words, "at on ts when since until epoch created updated modified deleted expires expiry seen start end iat exp") ||
		slices.ContainsFunc(words, func(w string) bool {
			return w == "date" || strings.HasSuffix(w, "time") || strings.HasSuffix(w, "stamp")
		})
}
