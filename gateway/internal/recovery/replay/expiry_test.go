package replay

import (
	"os"
	"testing"
)

// expiring returns a table in which the value n has the time n o'clock. At 7 o'clock, 1 and 2 have expired.
func expiring(options string) string {
	return `[sinks.s]
expiresAfter = "270m"
expiresBy = "at"
sqlite = { path = "DIR/out.db", table = "t"` + options + ` }
mapping.columns = [{ name = "v", value = "value" }, { name = "at", value = '"2026-01-31T0" + value + ":00:00Z"' }]
`
}

func TestAReplayOmitsExpiredRecords(t *testing.T) {
	w := newWorld(t)
	w.run(expiring(""), everything, "")
	w.wantValues("3 4 5")
}

func TestAReplayByKeyRejectsARangeWithExpiredRecords(t *testing.T) {
	upserts := expiring(`, mode = "upsert", key = ["v"]`)
	w := newWorld(t)
	now := w.now
	for _, w.dry = range []bool{true, false} {
		w.now = now
		w.run(upserts, everything, "remove expiresAfter")
	}
	if _, err := os.Stat(w.path("out.db")); err == nil {
		t.Fatal("the rejected replay has created its destination")
	}
	w.now = now
	w.run(upserts, Range{"0-3", ToNewest}, "")
	w.wantValues("3 4 5")
}
