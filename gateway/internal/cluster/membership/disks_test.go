package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"forebay/replicate"
)

// The last report holds, even after the node has stopped answering.
func TestWhatIsKnownOfOtherDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const awayTime = 3 * time.Second
		var d disks
		want := func(when string, want replicate.Disk) {
			t.Helper()
			if got := d.of("n2", awayTime); got != want {
				t.Errorf("%s: %+v, want %+v", when, got, want)
			}
		}
		want("never heard of", replicate.Disk{})
		time.Sleep(awayTime + time.Nanosecond)
		want("never heard of, for long", replicate.Disk{Away: true})
		d.update("n2", Report{Free: 5, MinFree: 9})
		want("heard", replicate.Disk{Free: 5, MinFree: 9})
		time.Sleep(awayTime)
		want("a question unanswered", replicate.Disk{Free: 5, MinFree: 9})
		time.Sleep(time.Nanosecond)
		want("away", replicate.Disk{Free: 5, MinFree: 9, Away: true})
		d.update("n2", Report{}) // an older version, or an unknown free space
		want("heard without a figure", replicate.Disk{})
	})
}
