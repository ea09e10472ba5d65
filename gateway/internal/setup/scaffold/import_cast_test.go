package scaffold

import (
	"strings"
	"testing"

	"forebay/internal/record"
)

// The expected texts are those of Java's Double.toString.
func TestAFloatIsCastToTextAsInJava(t *testing.T) {
	for number, want := range map[string]string{
		"20": "20.0", "20.5": "20.5", "-3.0": "-3.0", "0": "0.0", "-0.0": "-0.0", "0.001": "0.001", "1000000": "1000000.0", "1.0E7": "1.0E7",
	} {
		value := `{"schema":{"type":"struct","fields":[{"field":"price","type":"double"}]},"payload":{"price":` + number + `}}`
		in := importerOf(t, map[string][]record.Record{"prices": {{Value: []byte(value)}}})
		result, path := in.run(t, "", jdbc+"topics=prices\n"+transformed("Cast$Value spec=price:string"))
		if rows := in.rows(t, result, path); !strings.Contains(rows, `"price":"`+want+`"`) {
			t.Errorf("%s becomes %s, want %q", number, rows, want)
		}
	}
}
