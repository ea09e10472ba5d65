package connect

import (
	"cmp"
	"regexp"
	"strings"
)

// convertible returns the field that Cast or TimestampConverter names, or nil if no record can have it.
func (p *pipeline) convertible(s settings, key, name string) *field {
	p.isTouched = true
	return p.row.findAtAnyDepth(s, key, name)
}

func (f *field) convertTo(v value) {
	f.isConverted = f.path != nil && (f.isConverted || !f.isComputed)
	f.value, f.isComputed, f.mask = v, true, nil
}

func (p *pipeline) cast(s settings) {
	s.required("spec")
	for _, pair := range s.pairs("spec") {
		f := p.convertible(s, "spec", pair[0])
		if f == nil {
			continue
		}
		target := strings.ToLower(pair[1])
		cast, isSupported := p.castValue(f, target)
		if !isSupported {
			s.refuse("spec", "the import cannot cast %q from its type to %s", f.name, pair[1])
		}
		mayBeFloat := f.value.kind == floatKind || (f.value.kind == unknownKind && f.value.typeInSchema == "")
		if target == "string" && mayBeFloat {
			s.notef("Cast writes a float in %q as text in Java's notation, such as 1.0E7. Forebay's text can differ if the number is below 0.001 "+
				"or at least a million, or if its JSON has trailing zeros, as in 20.50.", f.name)
		}
		if target == "int8" || target == "int16" {
			s.notef("Cast lets a value of %q wrap around if it exceeds %s. Forebay keeps the value, or refuses it if the column is too narrow.", f.name, target)
		}
		cast.isNarrow = strings.HasSuffix(target, "8") || strings.HasSuffix(target, "16") || strings.HasSuffix(target, "32")
		f.convertTo(cast)
	}
}

func (p *pipeline) castValue(f *field, target string) (_ value, isSupported bool) {
	v := f.value
	if v.kind == bytesKind || v.kind == structKind || v.kind == collectionKind {
		return v, false
	}
	number := v.plain()
	if v.kind == boolKind {
		number = v.compute("(X ? 1 : 0)", integerKind)
	}
	switch target {
	case "int8", "int16", "int32", "int64":
		return number.call("int(X)", integerKind), true
	case "float32", "float64":
		return number.call("float(X)", floatKind), true
	case "string":
		if v.kind == dateKind {
			return v.millis().call(dateOfMillis, textKind), true
		}
		if v.kind == floatKind && p.value.hasSchema() { // Java gives a whole number a point, and keeps the sign of a zero
			const whole = `(hasPrefix(string(X), "-") ? "-" : "") + string(int(abs(X))) + ".0"`
			return v.compute("(X == floor(X) && abs(X) < 1e7 ? "+whole+" : string(X))", textKind), true
		}
		if v.typeInSchema != "" {
			return v.compute(`(TYPE in ["string", "int", "decimal", "bool"] ? string(X) : refuse(LITERAL))`, textKind, wrongAssumption("Cast", f.name)), true
		}
		return v.call("string(X)", textKind), !v.kind.isTime()
	case "boolean":
		return castToBool(v), true
	}
	return v, false
}

func castToBool(v value) value {
	switch v.kind {
	case textKind:
		return v.compute(`(lower(X) == "true")`, boolKind)
	case boolKind, unknownKind: // the column refuses anything but true, false, 1 and 0
		return v.call("X", boolKind)
	}
	return v.plain().compute("(int(X) != 0)", boolKind)
}

const dateOfMillis = `formatTime(X, "2006-01-02")`

// unixUnits has the templates that convert each precision to milliseconds, and back.
var unixUnits = map[string]struct{ toMillis, fromMillis string }{
	"seconds":      {"(X * 1000)", "int(X / 1000)"},
	"microseconds": {"int(X / 1000)", "(X * 1000)"},
	"nanoseconds":  {"int(round((X - X % 1000000) / 1000000))", "(X * 1000000)"}, // a float cannot hold all digits
}

func (p *pipeline) convertTimestamp(s settings) {
	s.required("target.type")
	target := s.choice("target.type", "Timestamp", "Date", "Time", "unix", "string")
	unit, isScaled := unixUnits[s.choice("unix.precision", "milliseconds", "seconds", "microseconds", "nanoseconds")]
	if s.text("field") == "" {
		s.refuse("field", "the import does not support converting a whole value")
	}
	f := p.convertible(s, "field", s.text("field"))
	if f == nil {
		return
	}
	var millis value
	switch from := f.value.kind; {
	case from == unknownKind:
		millis = p.millisOfAnyType(s, f.value, cmp.Or(unit.toMillis, "X"), target != "string")
	case from.isTime():
		millis = f.value.millis()
	case from == textKind:
		millis, p.parsesTime = f.value.call("parseTime(X, LITERAL)", integerKind, goLayout(s)), true
	case from != integerKind:
		s.refuse("field", "%q is neither a time, nor text, nor an integer", f.name)
	case isScaled:
		millis = f.value.compute(unit.toMillis, integerKind)
	default:
		millis = f.value.call("X", integerKind)
	}
	switch {
	case target == "Timestamp":
		millis.kind, millis.isMillis = timestampKind, true
	case target == "Date":
		millis = millis.call(dateOfMillis, dateKind)
	case target == "Time":
		millis = millis.call(`formatTime(X, "15:04:05.000")`, clockKind)
	case target == "string":
		millis = millis.call("formatTime(X, LITERAL)", textKind, goLayout(s))
	case isScaled:
		millis = millis.compute(unit.fromMillis, integerKind)
	}
	f.convertTo(millis)
}

// millisOfAnyType decides for each record whether a field without a sample is text or a number.
// ofNumber is the template for a number. mayHaveFormat is false if the format describes the result.
func (p *pipeline) millisOfAnyType(s settings, v value, ofNumber string, mayHaveFormat bool) value {
	ofText, layout := "parseTime(X)", ""
	if mayHaveFormat && s.text("format") != "" {
		ofText, layout, p.parsesTime = "parseTime(X, LITERAL)", goLayout(s), true
	}
	if v.typeInSchema != "" && p.types.storesNumbers() {
		// Neither the format nor the precision applies to a field that already is a time.
		ofNumber = `(TYPE == "date" ? X * 86400000 : TYPE in ["timestamp", "time"] ? X : ` + ofNumber + ")"
	}
	return v.compute(`(type(X) == "string" ? `+ofText+" : "+ofNumber+")", integerKind, layout)
}

// layoutParts has Go's spelling of the parts of a SimpleDateFormat.
var layoutParts = map[string]string{
	"yyyy": "2006", "MM": "01", "MMM": "Jan", "MMMM": "January", "dd": "02", "EEE": "Mon", "EEEE": "Monday",
	"HH": "15", "hh": "03", "a": "PM", "mm": "04", "ss": "05", "SSS": "000", "X": "Z07", "XX": "Z0700", "XXX": "Z07:00", "Z": "-0700",
}

// goLayoutWord matches literal text that Go would take for a part of a time.
var goLayoutWord = regexp.MustCompile(`\d|Jan|Mon|MST|PM|pm|_$`)

func goLayout(s settings) (layout string) {
	for _, part := range splitPattern(s.required("format")) {
		lacksSeparator := part.letters == "SSS" && !strings.HasSuffix(layout, ".") && !strings.HasSuffix(layout, ",")
		if (part.letters != "" && layoutParts[part.letters] == "") || lacksSeparator || goLayoutWord.MatchString(part.literal) {
			s.refuse("format", "%q has no equivalent in Forebay's time layouts", cmp.Or(part.letters, part.literal))
		}
		layout += layoutParts[part.letters] + part.literal
	}
	return layout
}

// patternPart is a run of one letter, or literal text.
type patternPart struct{ letters, literal string }

// splitPattern reads a pattern of Java's SimpleDateFormat or of Joda-Time.
func splitPattern(pattern string) (parts []patternPart) {
	isQuoted := false
	for rest := pattern; rest != ""; {
		c, size := rest[0], 1
		switch isLetter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); {
		case c == '\'' && !strings.HasPrefix(rest, "''"):
			isQuoted = !isQuoted
		case isLetter && !isQuoted:
			size = len(rest) - len(strings.TrimLeft(rest, rest[:1]))
			parts = append(parts, patternPart{letters: rest[:size]})
		default:
			if len(parts) == 0 || parts[len(parts)-1].letters != "" {
				parts = append(parts, patternPart{})
			}
			parts[len(parts)-1].literal += rest[:1]
			if c == '\'' {
				size = 2
			}
		}
		rest = rest[size:]
	}
	return parts
}
