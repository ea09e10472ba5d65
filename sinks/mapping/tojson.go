package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/notation"
)

// toJSON implements toJSON(…). The output is compact, has sorted keys and no HTML escapes.
func (r *evaluation) toJSON(v any) (any, error) {
	w := jsonWriter{run: r}
	if err := w.value(v, 0); err != nil {
		return nil, err
	}
	return string(w.b), nil
}

type jsonWriter struct {
	b   []byte
	run *evaluation
	// spellsNaN writes NaN and the infinities as strings, which a column for an array of floats
	// accepts.
	spellsNaN bool
	// hidesLater is true if the transforms will be applied to the entire output afterwards.
	hidesLater bool
}

func (w *jsonWriter) value(v any, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("toJSON(…): the value is nested more than %d levels deep", maxDepth)
	}
	before := len(w.b)
	switch v := v.(type) {
	case nil:
		w.b = append(w.b, "null"...)
	case bool:
		w.b = strconv.AppendBool(w.b, v)
	case int:
		w.b = strconv.AppendInt(w.b, int64(v), 10)
	case uint8:
		w.b = strconv.AppendInt(w.b, int64(v), 10)
	case float64:
		if !notation.IsFinite(v) && w.spellsNaN {
			return w.value((&typed.Value{Class: typed.Float, Float: v}).AppendText(nil), depth)
		}
		if !notation.IsFinite(v) {
			return fmt.Errorf("toJSON(…): JSON cannot represent the number %v", v)
		}
		w.b = strconv.AppendFloat(w.b, v, 'g', -1, 64)
	case exact:
		w.b = notation.AppendNumber(w.b, v.digits, w.run.keepsSpelling)
	case bigInt:
		w.b = append(w.b, v...)
	case string:
		if err := w.text(v); err != nil {
			return err
		}
	case []byte:
		if err := w.text(string(v)); err != nil {
			return err
		}
	case map[string]any:
		if from, known := w.run.origins[addressOf(v)]; known && from.place != nil && !w.hidesLater {
			return w.hiddenObject(v, from, depth)
		}
		return w.object(v, depth)
	default:
		return w.list(v, depth)
	}
	return w.run.account.PayBytes(len(w.b) - before)
}

// hiddenObject writes an object of the record without the values that the mapping hides.
func (w *jsonWriter) hiddenObject(m map[string]any, from origin, depth int) error {
	whole := jsonWriter{run: w.run, spellsNaN: w.spellsNaN, hidesLater: true}
	if err := whole.object(m, depth); err != nil {
		return err
	}
	hidden, err := w.run.transformer.Hide(from.place, from.schema, whole.b)
	w.b = append(w.b, hidden...)
	return err
}

func (w *jsonWriter) object(m map[string]any, depth int) error {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	w.b = append(w.b, '{')
	for i, k := range keys {
		if i > 0 {
			w.b = append(w.b, ',')
		}
		if err := w.text(k); err != nil {
			return err
		}
		w.b = append(w.b, ':')
		if err := w.value(m[k], depth+1); err != nil {
			return err
		}
	}
	w.b = append(w.b, '}')
	return w.run.account.PayBytes(2)
}

func (w *jsonWriter) list(v any, depth int) error {
	n, at, err := elements(v)
	if err != nil {
		return err
	}
	w.b = append(w.b, '[')
	for i := range n {
		if i > 0 {
			w.b = append(w.b, ',')
		}
		if err := w.value(at(i), depth+1); err != nil {
			return err
		}
	}
	w.b = append(w.b, ']')
	return w.run.account.PayBytes(2)
}

// elements returns the length and an accessor for any list that expressions can make.
func elements(v any) (n int, at func(i int) any, err error) {
	switch l := v.(type) {
	case []any:
		return len(l), func(i int) any { return l[i] }, nil
	case []string:
		return len(l), func(i int) any { return l[i] }, nil
	case []int:
		return len(l), func(i int) any { return l[i] }, nil
	case []float64:
		return len(l), func(i int) any { return l[i] }, nil
	}
	return 0, nil, fmt.Errorf("toJSON(…): cannot encode %s", typeName(v))
}

// text writes a JSON string. It refuses invalid UTF-8, which JSON cannot hold.
func (w *jsonWriter) text(s string) error {
	if !utf8.ValidString(s) {
		return errors.New("toJSON(…): not valid UTF-8; use toBase64(…)")
	}
	w.b = append(w.b, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			w.b = append(w.b, '\\', c)
		case c < 0x20:
			w.b = fmt.Appendf(w.b, `\u%04x`, c)
		default:
			w.b = append(w.b, c)
		}
	}
	w.b = append(w.b, '"')
	return nil
}
