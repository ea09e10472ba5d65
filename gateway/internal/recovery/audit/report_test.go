package audit

import "testing"

func TestAFullListStillNamesEachPartition(t *testing.T) {
	c := tally{Check: &Check{}}
	for p := range int32(3) {
		for offset := range int64(2 * maxPlaces) {
			c.differs(Absent, partition{Topic: "t", Number: p}, 2*offset)
			c.equal()
		}
	}
	if d := c.Differences[0]; len(d.Ranges) != maxPlaces+2 || d.Ranges[maxPlaces+1].Partition != 2 || !d.More {
		t.Errorf("%d ranges, and more is %v", len(d.Ranges), d.More)
	}
}
