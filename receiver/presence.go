package receiver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"forebay/receiver/internal/kafkaconn"
)

// identity describes a member's gateway. It is sent with each join. Members of 0.2 send none.
type identity struct {
	Log       string `json:"log,omitempty"`
	Gateway   string `json:"gateway,omitempty"`
	Formed    int64  `json:"formed,omitempty"` // of the lane's log, in Unix milliseconds
	Host      string `json:"host,omitempty"`
	Machine   string `json:"machine,omitempty"` // where PID is valid; see machine
	PID       int    `json:"pid,omitempty"`
	SessionMs int64  `json:"sessionMs,omitempty"`
}

func (c Config) identity() identity {
	if c.LogID == "" {
		return identity{}
	}
	host, _ := os.Hostname() // on failure, the address that Kafka sees is still shown
	return identity{
		Log: c.LogID, Gateway: gatewayOf(c.InstanceID), Formed: c.Formed.UnixMilli(),
		Host: host, Machine: machine(), PID: os.Getpid(), SessionMs: c.SessionTimeout.Milliseconds(),
	}
}

// before orders the gateways in one group. The one with the older log keeps the group.
func (i identity) before(other identity) bool {
	return i.Formed < other.Formed || (i.Formed == other.Formed && i.Log < other.Log)
}

const laneInfix = "-lane-"

// InstanceID returns the static member name of a gateway's lane, "<gateway>-lane-<k>".
func InstanceID(gateway string, lane uint32) string {
	return fmt.Sprintf("%s%s%d", gateway, laneInfix, lane)
}

// gatewayOf takes the gateway's name from an [InstanceID].
func gatewayOf(instance string) string {
	if i := strings.LastIndex(instance, laneInfix); i >= 0 {
		return instance[:i]
	}
	return ""
}

// machine names this boot and this namespace of process ids. It is "" except on Linux.
func machine() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(boot)) + " " + namespace
}

// exited reports whether the member was a process on this machine that no longer exists.
func (i identity) exited(here string) bool {
	if here == "" || i.Machine != here || i.PID <= 0 {
		return false
	}
	p, err := os.FindProcess(i.PID)
	if err != nil {
		return false
	}
	defer func() { _ = p.Release() }()
	return errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone)
}

// pulse is a lane's sign of life, sent as the metadata of its commits. Kafka does not expose
// heartbeats. It also lists a static member for a whole session timeout after its process has
// ended.
type pulse struct {
	log     string
	lane    uint32
	at      int64 // Unix milliseconds
	stopped bool  // the last commit of a receiver that was told to stop
}

const pulseFormat = "forebay/1 log=%s lane=%d at=%d stopped=%t"

func (p pulse) String() string { return fmt.Sprintf(pulseFormat, p.log, p.lane, p.at, p.stopped) }

func parsePulse(text string) (p pulse, ok bool) {
	_, err := fmt.Sscanf(text, pulseFormat, &p.log, &p.lane, &p.at, &p.stopped)
	return p, err == nil
}

// groupView is the consumer group as its coordinator describes it.
type groupView struct {
	kind     kafkaconn.GroupType
	hidden   bool // Kafka does not list the members
	stable   bool // false during a rebalance, which hides protocol and member data
	protocol string
	members  []groupMember
}

type groupMember struct {
	id, instance, client, address string
	topics                        []string
	data                          memberData
}

// describe queries the group's members. It does not disturb them.
func describe(ctx context.Context, k *kafkaconn.Client) (groupView, error) {
	g, err := k.Describe(ctx)
	if err != nil {
		return groupView{}, err
	}
	view := groupView{kind: g.Type, hidden: g.Hidden, stable: g.Stable, protocol: g.Protocol}
	for _, m := range g.Members {
		is := groupMember{id: m.ID, instance: m.Instance, client: m.Client, address: m.Address, topics: m.Topics}
		is.data, _ = parseMemberData(m.UserData)
		view.members = append(view.members, is)
	}
	return view, nil
}

// queryPulses returns the newest pulse by log and lane. It returns nil if Kafka does not answer.
func queryPulses(ctx context.Context, k *kafkaconn.Client) map[string]map[uint32]pulse {
	texts, err := k.CommitMetadata(ctx)
	if err != nil {
		return nil
	}
	return newestPulses(texts)
}

// newestPulses finds the newest pulse by log and lane in the metadata of commits.
func newestPulses(texts []string) map[string]map[uint32]pulse {
	found := make(map[string]map[uint32]pulse)
	for _, text := range texts {
		p, ok := parsePulse(text)
		if !ok {
			continue
		}
		if found[p.log] == nil {
			found[p.log] = make(map[uint32]pulse)
		}
		if was, ok := found[p.log][p.lane]; !ok || p.at > was.at || (p.at == was.at && p.stopped) {
			found[p.log][p.lane] = p
		}
	}
	return found
}
