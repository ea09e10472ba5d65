package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestHowLongAFollowerStays(t *testing.T) {
	const limit = time.Minute
	for _, c := range []struct {
		name         string
		needed, want time.Duration
	}{
		{"the leader goes on", 0, stopsTogether},
		{"the leader finishes", time.Second + stayPoll/2, time.Second + stayPoll},
		{"the leader hangs", time.Hour, limit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				began := time.Now()
				stayWhile(ctx, func() bool { return time.Since(began) < c.needed })
				if got := time.Since(began); got != c.want {
					t.Errorf("it stays for %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestASingleNodeStaysForNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		newFakeNode(1).manager.StayForLeader(t.Context(), 0, nil)
		if got := time.Since(began); got != 0 {
			t.Errorf("it stays for %s", got)
		}
	})
}

func TestWhichLeaderNeedsItsFollowers(t *testing.T) {
	lanes := []LaneReport{{Works: true}, {}}
	for _, c := range []struct {
		name        string
		lane        uint32
		stops, want bool
	}{
		{"it stops, and is at work", 0, true, true},
		{"it does not stop", 0, false, false},
		{"it has finished this lane", 1, true, false},
		{"it does not know the lane", 2, true, false},
	} {
		if got := (Report{Stops: c.stops, Lanes: lanes}).finishes(c.lane); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
