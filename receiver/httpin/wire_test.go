package httpin

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"forebay/internal/record"
)

func withHeaders(p *Post) *Post {
	p.Headers = []record.Header{{Key: []byte("a"), Value: []byte("1")}, {Key: []byte("b"), Value: []byte{}}, {Key: []byte("c")}}
	return p
}

// mixedPost has null, empty and other keys and values.
func mixedPost() *Post {
	p := withHeaders(post(""))
	p.RecordKeys, p.Values = [][]byte{[]byte("k"), nil, {}}, [][]byte{nil, {}, []byte("v")}
	return p
}

func TestKeysHeadersAndNullsReachTheLog(t *testing.T) {
	everywhere(t, func(t *testing.T, r *rig, node string) {
		p, empty := mixedPost(), withHeaders(post(""))
		empty.Values = [][]byte{nil}
		r.want(r.send(node, p), Stored, 0)
		r.want(r.send(node, empty), Stored, 3)
		keys, values := slices.Concat(p.RecordKeys, [][]byte{nil}), slices.Concat(p.Values, [][]byte{{}})
		for i := range values {
			if got := r.log.records[i]; !reflect.DeepEqual([][]byte{got.Key, got.Value}, [][]byte{keys[i], values[i]}) || !reflect.DeepEqual(got.Headers, p.Headers) {
				t.Errorf("record %d is %#v", i, got)
			}
		}
	})
}

func TestAPostThatDoesNotFitIsRefused(t *testing.T) {
	everywhere(t, func(_ *testing.T, r *rig, node string) {
		for _, spoil := range []func(*Post){
			func(p *Post) { p.RecordKeys = p.RecordKeys[:1] },
			func(p *Post) { p.Headers = slices.Repeat(p.Headers, maxHeaders) },
			func(p *Post) { p.Headers[0].Key = nil },
			func(p *Post) {
				p.RecordKeys, p.Values, p.Headers[0].Value = nil, make([][]byte, maxRecords), make([]byte, 15<<10)
			},
		} {
			p := mixedPost()
			spoil(p)
			r.want(r.send(node, p), Unavailable, 0)
		}
		r.has()
	})
}

func TestTheDigestCoversKeysAndNullsButNoHeaders(t *testing.T) {
	seen, texts := map[uint64]bool{post("k", "a", "a").Digest: true}, [][]byte{nil, {}, []byte("a")}
	for _, key := range texts {
		for _, value := range texts {
			p := post("")
			p.RecordKeys, p.Values = [][]byte{key}, [][]byte{value}
			p.SetKey("k")
			if seen[p.Digest] {
				t.Errorf("%#v with %#v has the digest of another post", key, value)
			}
			seen[p.Digest] = true
		}
	}
	p := withHeaders(post("", "a"))
	p.SetKey("k")
	if p.Digest != post("k", "a").Digest {
		t.Error("headers change the digest")
	}
}

func TestOrderedLanesAndExtendedFramesNeverChange(t *testing.T) {
	p := mixedPost()
	p.SetKey("k")
	const want = "4 22 0000003d00000003be8cf4c80200000003776562066576656e7473018254c329a92850f6d539dd376f4816ee" +
		"cde298170eca076d00030161023101620101630001026b000001010276"
	if got := fmt.Sprint(postOf("a", "", "").orderedLane(61), p.orderedLane(61), " ", hex.EncodeToString(postFrame(request{post: p}))); got != want {
		t.Errorf("the lanes and the frame are %s", got)
	}
}

func TestRecordsWithTheirOwnKeysShareTheLaneOfTheirTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 0, version04, true)
		for i := range 9 {
			p := mixedPost()
			p.RecordKeys[0] = fmt.Append(nil, i)
			s.want(s.send(i%simLanes, p), Stored, int(mixedPost().orderedLane(simLanes)))
		}
	})
}

func TestHeadersAndKeysWhileANodeRuns03(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 0, version03, false)
		for range simLanes {
			s.want(s.send(1, withHeaders(post("", "a"))), Stored, 1)
			s.want(s.send(1, mixedPost()), Stored, 1)
		}
		if len(s.lanes[1].records[0].Headers) == 0 || s.logged.Len() > 0 {
			t.Errorf("the node's own lane has lost headers: %s", &s.logged)
		}
		event := withHeaders(moving("a", 2, 2))
		s.want(s.send(1, event), Stored, 2)
		if !strings.Contains(s.logged.String(), "lose their headers") {
			t.Error("headers were dropped in silence")
		}
		s.elect(1, 0)
		for _, p := range []*Post{mixedPost(), withHeaders(post("", ""))} {
			if a := s.send(1, p); a.Outcome != NoLeader || !strings.Contains(a.Reason, "Forebay 0.4") {
				t.Errorf("the answer is %+v", a)
			}
		}
		s.version.Store(version04)
		s.want(s.send(1, event), Repeated, 2)
	})
}
