package api

import (
	"fmt"
	"strings"
	"testing"
)

func TestLanesThatTriedDifferentBrokersHaveOneProblem(t *testing.T) {
	s := Status{Node: "n1"}
	for k := range uint32(3) {
		text := fmt.Sprintf("no broker answers: 10.0.0.%d:9092: connection refused", k)
		s.Lanes = append(s.Lanes, Lane{Lane: k, Leader: "n1", Intake: Intake{Problem: text}})
		s.Reasons = append(s.Reasons, fmt.Sprintf("lane %d: %s", k, text))
	}
	found := Diagnose(s, nil)
	if len(found) != 1 || len(found[0].Lanes) != 3 || !strings.Contains(found[0].Text, "10.0.0.0:9092") {
		t.Errorf("got %+v", found)
	}
}

func TestWhatStopsEveryNodeIsOneProblem(t *testing.T) {
	const why = "the disk is lost: `forebay operator adopt -c FILE`"
	s := Status{
		Node: "n1", Reasons: []string{"lane 0: " + ReasonNoLeader, ReasonOpeningSinks},
		Lanes: []Lane{{Leader: "n1", Problem: strings.Replace(why, "FILE", "n1.toml", 1)}},
	}
	cluster := &Cluster{}
	for _, node := range []string{"n1", "n2", "n3"} {
		cluster.Members = append(cluster.Members, Member{Node: node, Reachable: true, Problem: "leads nothing: " + why})
	}
	if found := Diagnose(s, cluster); len(found) != 1 || found[0].Kind != "lane" {
		t.Errorf("got %+v", found)
	}
}

func TestAReasonOfSeveralLanesIsGivenOnce(t *testing.T) {
	found := Diagnose(Status{Reasons: []string{"stopping", "lane 0: joining", "lane 1: opening", "lane 2: joining"}}, nil)
	if len(found) != 1 || found[0].Text != "Not ready: stopping; lanes 0, 2: joining; lane 1: opening." {
		t.Errorf("got %+v", found)
	}
}

// A client diagnoses the status of a 0.2 node itself, and can only match the reasons by their text.
func TestOpeningSinksIsRecognizedInBothWordings(t *testing.T) {
	for _, reason := range []string{ReasonOpeningSinks, "the destinations of the sinks are being looked at"} {
		s := Status{Node: "n1", Reasons: []string{"lane 0: " + reason}, Lanes: []Lane{{Leader: "n1", Problem: "the disk is lost"}}}
		if found := Diagnose(s, nil); len(found) != 1 || found[0].Kind != "lane" {
			t.Errorf("%s: got %+v, want only the lane's problem", reason, found)
		}
	}
}
