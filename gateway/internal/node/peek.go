package node

import (
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/inspect/recordview"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

var _, _ admin.RecordNode = API{}, clusterNode{}

// Records implements [admin.RecordNode].
func (v *views) Records() admin.RecordReader { return v.records }

// peekPorts is the node, as the readers of its records see it.
type peekPorts struct{ n *Node }

func (p peekPorts) Configured() recordview.Sinks {
	all := recordview.Sinks{}
	for name, version := range p.n.currentSetup().versions {
		all[name] = version.remap.Load().settings
	}
	return all
}

func (p peekPorts) Logs() ([]recordview.Log, error) {
	if _, err := p.n.laneAt(0); err != nil {
		return nil, err
	}
	var logs []recordview.Log
	for _, local := range p.n.localLanes() {
		l, _, err := local.opened()
		if err != nil {
			return nil, err
		}
		if _, formed := l.Identity(); !formed {
			return nil, forward.Refuse(api.ErrNotLeader, "this node does not have the log of lane %d yet", local.number)
		}
		logs = append(logs, l)
	}
	return logs, nil
}
