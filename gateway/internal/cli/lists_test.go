package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// listOf makes a list of a slice.
func listOf[T any](all []T, lacks error, part api.Part, place func(int, T) api.Place) (api.List[T], error) {
	return api.List[T]{Lacks: lacks, Items: func(yield func(api.Placed[T], error) bool) {
		for i, item := range all {
			if at := place(i, item); part.Wants(at) && !yield(api.Placed[T]{Place: at, Item: item}, nil) {
				return
			}
		}
	}}, nil
}

func parkedPlace(_ int, p api.Parked) api.Place { return api.Place{Lane: p.Lane, At: p.ID} }

func (f *fakeCluster) ListParked(_ context.Context, part api.Part) (api.List[api.Parked], error) {
	all, lacks := f.Parked()
	return listOf(all, lacks, part, parkedPlace)
}

func (f *fakeCluster) ListGaps(_ context.Context, part api.Part) (api.List[api.Gap], error) {
	all, lacks := f.Gaps()
	return listOf(all, lacks, part, func(i int, g api.Gap) api.Place { return api.Place{Lane: g.Lane, At: uint64(i) + 1} })
}

// parkingNode has nothing but parked records.
type parkingNode struct {
	admin.Node
	parked []api.Parked
}

func (n parkingNode) ListParked(_ context.Context, part api.Part) (api.List[api.Parked], error) {
	return listOf(n.parked, nil, part, parkedPlace)
}

// countedWrites is a buffer that counts the Writes it gets.
type countedWrites struct {
	text bytes.Buffer
	n    int
}

func (c *countedWrites) Write(p []byte) (int, error) {
	c.n++
	return c.text.Write(p)
}

func TestALongListIsPrintedInChunksAndPages(t *testing.T) {
	node := parkingNode{}
	for id := range uint64(2*listChunk + 1) {
		node.parked = append(node.parked, api.Parked{ID: id + 1, Reason: "a < b"})
	}
	server := httptest.NewServer(apiOf(node, ""))
	defer server.Close()
	list := func(flags string) *countedWrites {
		var out, errs countedWrites
		if code := (&program{out: &out, err: &errs}).run(t.Context(), strings.Fields("parked list --addr "+server.URL+" "+flags)); code != exitOK {
			t.Fatalf("%s: exit code %d: %s", flags, code, &errs.text)
		}
		return &out
	}
	type page struct {
		Parked []api.Parked `json:"parked"`
		Next   json.Token   `json:"next"`
	}
	for flags, data := range map[string]any{
		"": node.parked, "--lane 1": []api.Parked{}, "--limit 2": page{node.parked[:2], "0-2"},
		"--after 0-1999": page{node.parked[1999:], nil}, "--after 2001": page{[]api.Parked{}, nil},
	} {
		var want bytes.Buffer
		if err := outputJSON.write(&want, data, nil); err != nil {
			t.Fatal(err)
		}
		if got := list("-o json " + flags).text.String(); got != want.String() {
			t.Errorf("%s: got %.400s, want %.400s", flags, got, &want)
		}
	}
	if all := list(""); all.n != 3 || strings.Count(all.text.String(), "\n") != len(node.parked)+1 {
		t.Errorf("%d writes of %.400s", all.n, &all.text)
	}
	if got, want := list("--limit 2 --after 5").text.String(), "more: `forebay parked list --limit 2 --after 0-7 --addr "; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
