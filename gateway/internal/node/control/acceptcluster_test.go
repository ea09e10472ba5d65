package control

import (
	"strings"
	"testing"
)

func TestAcceptancesOfSeveralLanes(t *testing.T) {
	t.Parallel()
	accepted := acceptance{Lane: 0, Receiver: "eu"}
	failed := acceptance{Lane: 1, Receiver: "eu", Error: "no broker answers"}
	unrelated := acceptance{Lane: 0, Receiver: "us", Error: "no broker answers"}
	for name, c := range map[string]struct {
		answers []acceptance
		onlyOne bool
		want    string // "": success
	}{
		"an unrelated receiver is down": {[]acceptance{accepted, unrelated}, false, ""},
		"one lane fails":                {[]acceptance{accepted, unrelated, failed}, false, "it was not accepted by lane 1, receiver eu: no broker answers. Fix the cause and repeat"},
		"nobody waits":                  {[]acceptance{unrelated}, false, "no receiver is waiting"},
		"the only receiver fails":       {[]acceptance{failed}, true, "not accepted by lane 1, receiver eu"},
		"all lanes have the cluster":    {nil, true, "nothing to accept"},
	} {
		err := judgeAcceptances("x", c.answers, c.onlyOne)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
