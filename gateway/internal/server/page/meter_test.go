package page

import "testing"

// The log never forgets a topic, so a meter stays for each topic that was ever deleted.
func TestASilentMeterReleasesItsMemory(t *testing.T) {
	var m meter
	for at := int64(0); at < rateWindow; at += 100 {
		m.add(period{0, rateWindow}, period{at, at + 100}, 1)
	}
	m.forget(period{rateWindow, 2 * rateWindow})
	if cap(m.spreads) > 0 {
		t.Errorf("the meter keeps space for %d spreads, want none", cap(m.spreads))
	}
}
