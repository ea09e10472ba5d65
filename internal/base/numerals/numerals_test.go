package numerals

import "testing"

func TestAppend(t *testing.T) {
	// An empty result means that the text is not a number in the format.
	for format, cases := range map[Format]map[string]string{
		{",", "."}: {
			"1.500": "1500", "-1.234.567,80": "-1234567.80", "1500,5": "1500.5", ",5": ".5", "1,5E+03": "1.5E+03", "01234": "01234",
			"12345678901234567890,10": "12345678901234567890.10",
			"1.5":                     "", "1.5000": "", "0.500": "", "1234.567": "", "01.02.2024": "", "1,": "", "1,2,3": "", "-": "", "": "", "1,5 kg": "",
		},
		{",", ""}:  {"1,500": "1.500", "1.500": ""},
		{".", ","}: {"1,500": "1500", "1,500.25": "1500.25", "1.500": "1.500", "1,50": ""},
		{",", " "}: {"1 500,5": "1500.5", "1\u00a0500": "1500", "1\u202f500\u202f000": "1500000", "030 123 456": ""},
		{".", "'"}: {"1'500.5": "1500.5", "1\u2019500": "1500"},
	} {
		for text, want := range cases {
			got, ok := format.Append([]byte("="), []byte(text))
			if string(got) != "="+want || ok != (want != "") {
				t.Errorf("%q in %q gives %q, %t; want %q", text, format, got, ok, want)
			}
		}
	}
}

func TestShapeOf(t *testing.T) {
	for want, texts := range map[Shape][]string{
		Neutral:      {"", "-", ".", "12", "1.", "1.500 kg", "v1.500", "1e5", "..."},
		Ambiguous:    {"1.500", "-999.000", "+12.345"},
		DecimalPoint: {"19.90", "0.125", ".125", "1234.567", "1.5000", "1.500e3"},
		DecimalComma: {"1,50", "0,125", "1.500,25", "1.000.000,5"},
		Separated:    {"1,500", "10.0.0.1", "01.02.2024", "1.000.000", "1,500.25", "1,2,3"},
	} {
		for _, text := range texts {
			if got := ShapeOf([]byte(text)); got != want {
				t.Errorf("%q has shape %d, want %d", text, got, want)
			}
		}
	}
}
