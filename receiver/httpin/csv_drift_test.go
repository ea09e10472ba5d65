package httpin

import (
	"strings"
	"testing"
)

const (
	withHeader    = ofType + "text/csv; header=present"
	headerWarning = "header row of CSV received over HTTP has changed"
)

func TestAChangedHeaderGivesAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		second   string
		warnings int
	}{
		"reordered":         {"secret,net\n1,2", 1},
		"a new column":      {"id,net,secret\n1,2,3", 1},
		"another separator": {"net;secret\n1;2", 1},
		"a stray quote":     {"\"secret\"s,net\n1,2", 1},
		"other rows":        {"net,secret\n3,4", 0},
		"another spelling":  {"\ufeffsep=,\r\n\r\n\"net\", secret\r\n1,2", 0},
		"an empty body":     {"", 0},
	} {
		t.Run(name, func(t *testing.T) {
			for _, declared := range []bool{false, true} {
				d := newDesk(Settings{Declared: declared})
				for range 2 {
					d.takes(t, events, "net,secret\n1,2", withHeader)
					d.takes(t, events, c.second, withHeader)
				}
				if log := d.log.String(); strings.Count(log, headerWarning) != c.warnings || strings.Contains(log, "secret") {
					t.Errorf("declared %t: the log is %q", declared, log)
				}
			}
		})
	}
}

func TestOnlyDeclaredHeadersOfOneTopicAreCompared(t *testing.T) {
	d := newDesk(Settings{Declared: true})
	settings := d.Settings()
	settings.Topics = []string{"events", "other"}
	d.Settings = func() Settings { return settings }
	d.takes(t, events, "a,b\n1,2", withHeader)
	d.takes(t, "POST /topics/other", "b,a\n1,2", withHeader)
	d.takes(t, events, "1,2", ofType+"text/csv")
	sameTexts(t, []string{d.log.String()}, "")
}
