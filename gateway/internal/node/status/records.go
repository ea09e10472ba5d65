package status

import (
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/recordview"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// Records implements [admin.RecordNode].
func (v *WebUI) Records() admin.RecordReader { return v.records }

// recordPorts is the node, as the readers of its records see it.
type recordPorts struct {
	lanes   *lanes.Set
	inForce *inforce.Config
}

func (p recordPorts) Configured() recordview.Sinks {
	all := recordview.Sinks{}
	for name, version := range p.inForce.Setup().Versions {
		all[name] = version.Remap.Load().Settings
	}
	return all
}

func (p recordPorts) Registries() map[string]config.Registry { return p.inForce.File().Registries }

func (p recordPorts) Logs() ([]recordview.Log, error) {
	if _, err := p.lanes.At(0); err != nil {
		return nil, err
	}
	var logs []recordview.Log
	for _, local := range p.lanes.All() {
		l, _, err := local.Opened()
		if err != nil {
			return nil, err
		}
		if _, formed := l.Identity(); !formed {
			return nil, forward.Refuse(api.ErrNotLeader, "this node has not received the log of lane %d yet", local.Number)
		}
		logs = append(logs, l)
	}
	return logs, nil
}
