package node

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/inspect/recordview"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/base/release"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
)

// views answers what the API, the page and the metrics ask about a node. It changes nothing.
type views struct {
	n       *Node
	page    *page.Page
	records *recordview.Reader
}

func newViews(n *Node) *views {
	return &views{n: n, page: page.New(pagePorts{n}), records: recordview.New(peekPorts{n})}
}

// Ready lists what keeps the node from being ready.
func (v *views) Ready() []string {
	v.n.mu.Lock()
	stage, stopping, lanes := v.n.stage, v.n.stopping, v.n.lanes
	v.n.mu.Unlock()
	switch {
	case stopping:
		return []string{"the node is stopping"}
	case stage != "":
		return []string{stage}
	case len(lanes) == 0:
		return []string{"the log is being opened"}
	}
	var reasons []string
	if sink := v.n.fencedSink(); sink != "" {
		reasons = append(reasons, "a newer log has taken over the destination of sink "+sink+
			", as after an adoption: this gateway takes no posts. Stop all its nodes")
	}
	if missing := v.n.members.MissingSink(); missing != "" {
		reasons = append(reasons, missing)
	}
	for _, local := range lanes {
		if reason := local.completeCommands(local.declines(), local.number); reason != "" && !slices.Contains(reasons, reason) {
			// All lanes usually share one reason.
			reasons = append(reasons, reason)
		}
		for _, reason := range local.ready() {
			reason = local.completeCommands(reason, local.number)
			if len(lanes) > 1 {
				reason = fmt.Sprintf("lane %d: %s", local.number, reason)
			}
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

// fencedSink names a sink whose destination a newer log holds in any lane, or returns "".
func (n *Node) fencedSink() string {
	for _, local := range n.localLanes() {
		l, _ := local.view()
		if l == nil {
			continue
		}
		if sink := destinations.FencedSink(l); sink != "" {
			return sink
		}
	}
	return ""
}

// ready lists what keeps the lane from being ready: to receive if this node leads it, otherwise to
// take over.
func (local *localLane) ready() []string {
	local.mu.Lock()
	stage, l, lead := local.stage, local.lane, local.lead
	local.mu.Unlock()
	switch {
	case lead != nil:
		return append(local.intakeReady(lead), local.sinkState.Problems(l)...)
	case stage != "":
		return []string{stage}
	case l == nil:
		return []string{"the log is being opened"}
	}
	at := l.Status()
	switch {
	case at.Leader == "" || at.Leader == local.config.Node.ID:
		return []string{api.ReasonNoLeader}
	case !l.Elects():
		return []string{"the log is being caught up, and this node has no vote yet"}
	case !local.caughtUp.Load():
		return []string{"the log is being caught up with the leader's"}
	}
	return nil
}

// ready lists what keeps a leader from receiving. A rebalance does not count, because a receiver
// that has joined once in this term will join again.
func (l *lead) ready(s receiver.Status) []string {
	if s.Joined {
		l.joined.Store(true)
	}
	out, blocked, diverged := 0, 0, 0
	for _, p := range s.Partitions {
		switch p.State {
		case receiver.StateOutOfRange:
			out++
		case receiver.StateBlocked:
			blocked++
		case receiver.StateDiverged:
			diverged++
		}
	}
	switch {
	case s.Problem != "":
		return []string{s.Problem}
	case out > 0 && out == len(s.Partitions):
		return []string{"Kafka has no partition's next offset any more, so all of them wait: see `forebay gaps list`"}
	case blocked > 0 && out+blocked == len(s.Partitions):
		return []string{"every partition waits for an operator: see `forebay gaps list`"}
	case diverged > 0 && out+blocked+diverged == len(s.Partitions):
		return []string{"every partition waits for an operator: see `forebay status`"}
	case !l.joined.Load():
		return []string{"the consumer group is being joined"}
	}
	return nil
}

// Status tells what the node is doing.
func (v *views) Status() api.Status {
	reasons := v.Ready()
	s := api.Status{
		Gateway: v.n.config.Node.Gateway, Node: v.n.config.Node.ID, Version: release.Version,
		Ready: len(reasons) == 0, Reasons: append([]string{}, reasons...), Lanes: []api.Lane{},
	}
	s.Config = v.n.reloads.Status()
	s.RefusedPosts = v.refusedPosts()
	s.CSVWarnings = v.n.posts.CSVWarnings()
	for _, local := range v.n.localLanes() {
		lane, _ := local.view()
		if lane == nil && v.n.hub() == nil {
			continue // a single node shows no lane until it is open
		}
		if lane != nil {
			if identity, formed := lane.Identity(); formed {
				s.LogID = identity.LogID.String()
			}
			s.GivenUp = append(s.GivenUp, positions.GivenUp(lane)...)
		}
		s.Lanes = append(s.Lanes, local.status())
	}
	return s
}

// status describes the lane as this node knows it. For a closed lane it gives only the reason.
func (local *localLane) status() api.Lane { return local.complete(local.rawStatus()) }

func (local *localLane) rawStatus() api.Lane {
	local.mu.Lock()
	lane, lead, damage := local.lane, local.lead, local.damage
	local.mu.Unlock()
	if lane == nil {
		return api.Lane{Lane: local.number, Role: api.RoleClosed, Closed: local.whyClosed(), Sinks: []api.Sink{}, Partitions: []api.Partition{}}
	}
	at := lane.Status()
	l := api.Lane{
		Lane: local.number, Role: at.Role, Leader: at.Leader, Term: at.Term, Problem: damage,
		Log:    api.Log{First: at.First, Last: at.Last, Floor: at.Floor, Bytes: at.Bytes, Reach: shownReach(lane)},
		Intake: api.Intake{Limit: int64(gatewayMaxRate(local.current())), HeldBy: at.Held},
		Batches: api.Batches{
			LastCut:         record.BatchID{Lane: local.number, Seq: lane.LastSeq()}.String(),
			IntervalSeconds: time.Duration(local.current().Batch.Interval).Seconds(),
		},
		Sinks: []api.Sink{}, Partitions: []api.Partition{},
	}
	if local.hub() != nil {
		l.Preferred, l.From = local.members.Preferred(local.number), local.config.Node.ID
	}
	l.Sinks = local.sinkStatus(lane, lead)
	for _, s := range lane.Sinks() {
		l.Batches.Active = max(l.Batches.Active, int(s.Behind))
	}
	if lead == nil {
		if at.Leader == local.config.Node.ID {
			l.Problem = cmp.Or(damage, local.declines())
		}
		return l
	}
	l.Intake.Backpressure = local.pressure.shown.Load()
	local.showIntake(&l, lead.receiver)
	showAdoption(&l, lane)
	return l
}

// shownReach returns nil for a lane that is not formed yet.
func shownReach(lane *replicate.Lane) *api.Reach {
	since, whole := lane.Reach()
	if since == 0 {
		return nil
	}
	return &api.Reach{Since: millis(since), Seconds: max(time.Since(millis(since)).Round(time.Second).Seconds(), 0), Whole: whole}
}

// stateNotConfigured is the state of a sink that the log knows and the configuration does not. Its
// batches stay in the log until it comes back or is removed.
const stateNotConfigured = "notConfigured"

// sinkStatus joins the cursors of the log with what the batcher is doing.
func (local *localLane) sinkStatus(lane *replicate.Lane, lead *lead) []api.Sink {
	var counts map[string]batcher.Counts
	doing := map[string]batcher.SinkStatus{}
	if lead != nil {
		counts = lead.batcher.Counts()
		for _, s := range lead.batcher.Status() {
			doing[s.Name] = s
		}
	}
	list := []api.Sink{}
	for _, s := range lane.Sinks() {
		settings, configured := local.current().Sinks[s.Name]
		shown := api.Sink{
			Name: s.Name, Cursor: record.BatchID{Lane: local.number, Seq: s.Cursor}.String(), State: "idle",
			Parked: s.Parked, Dropped: s.Dropped, Configured: configured, Behind: s.Behind,
			Sent: s.Sent, Redriven: s.Redriven, Rewind: rewind.Progress(lane, s),
		}
		if oldest := lane.Batches(s.Needs(), 1); len(oldest) > 0 {
			age := time.Since(millis(oldest[0].CutAt))
			if !s.Paused && doing[s.Name].Retries == 0 { // to gather is not to be late
				age -= time.Duration(settings.Gathering().Time)
			}
			shown.BehindSeconds = max(age.Round(time.Millisecond).Seconds(), 0)
		}
		switch {
		case s.Paused:
			shown.State = string(batcher.StatePaused)
		case !configured:
			shown.State = stateNotConfigured
		}
		if at, ok := doing[s.Name]; ok {
			shown.State, shown.Retries, shown.LastError = string(at.State), at.Retries, at.LastError
			shown.LastSuccess, shown.HeldBy, shown.GathersUntil = instant(at.LastSuccess), at.HeldBy, instant(at.GathersUntil)
			if o := at.Obstacle; o != nil && o.Evidence != batcher.EvidenceOthersFail && !s.Paused {
				shown.Obstacle = new(showObstacle(o))
			}
		}
		if c, ok := counts[s.Name]; ok {
			shown.Counts = &api.SinkCounts{Written: c.Written, LeftOut: c.LeftOut, Since: c.Since.UTC()}
			shown.Columns = api.ShowColumns(lead.batcher.Findings(s.Name))
			shown.Notices = lead.batcher.Notices(s.Name)
			if recent, mostly := lead.batcher.MostlyRefused(s.Name); mostly {
				shown.Refusing = &api.SinkRefusing{Records: recent.Records(), Refused: recent.Refused, Reason: recent.Reason}
			}
		}
		local.showBackfill(&shown, lane, s)
		list = append(list, shown)
		delete(doing, s.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(doing)) {
		list = append(list, api.Sink{Name: name, State: string(doing[name].State), LastError: doing[name].LastError, Configured: true})
	}
	return list
}

func instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

func millis(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

// Batches lists batches that the log holds, newest first.
func (v *views) Batches(lane uint32, before uint64, limit int) (api.BatchPage, error) {
	page := api.BatchPage{Batches: []api.Batch{}}
	local, err := v.n.laneAt(lane)
	if err != nil {
		return page, err
	}
	l, lead, err := local.opened()
	if err != nil {
		return page, err
	}
	before = cmp.Or(before, math.MaxUint64)
	infos := l.BatchesBefore(before, limit)
	failing := lead.failingSinks()
	for _, info := range slices.Backward(infos) {
		page.Batches = append(page.Batches, local.completeBatch(batchOf(l, lead, info, failing)))
	}
	if len(infos) > 0 && infos[0].ID.Seq > l.FirstSeq() {
		page.Next = &infos[0].ID.Seq
	}
	return page, nil
}

// failingSinks returns the sinks whose last attempt failed, by name. It has only states that a
// delivery can have too, so it leaves out a paused sink. A nil lead knows of none.
func (l *lead) failingSinks() map[string]batcher.SinkStatus {
	if l == nil {
		return nil
	}
	failing := map[string]batcher.SinkStatus{}
	states := []batcher.State{batcher.StateDelivering, batcher.StateRetrying, batcher.StateBlocked, batcher.StateFailed}
	for _, s := range l.batcher.Status() {
		if s.LastError != "" && slices.Contains(states, s.State) {
			failing[s.Name] = s
		}
	}
	return failing
}

func batchOf(l *replicate.Lane, lead *lead, info record.BatchInfo, failing map[string]batcher.SinkStatus) api.Batch {
	b := api.Batch{
		ID: info.ID.String(), Lane: info.ID.Lane, Seq: info.ID.Seq, CutAt: millis(info.CutAt),
		Records: info.Records, Bytes: info.Bytes, Ranges: append([]record.Range{}, info.Ranges...), Sinks: []api.BatchSink{},
		Letters: info.Letters,
	}
	underWay := map[string]batcher.Delivery{}
	if lead != nil {
		for _, d := range lead.batcher.Deliveries(info.ID.Seq) {
			underWay[d.Sink] = d
		}
	}
	done := map[string]bool{}
	for _, d := range l.Dones(info.ID.Seq) {
		started, finished := millis(d.StartedAt), millis(d.DoneAt)
		shown := api.BatchSink{Name: d.Sink, State: "done", Attempts: int(d.Attempts), StartedAt: &started, DoneAt: &finished}
		// The cursor moved before the write failed.
		if u := underWay[d.Sink]; u.State == batcher.StateLost {
			shown.State, shown.Error, shown.DoneAt = string(u.State), u.Error, nil
		}
		b.Sinks = append(b.Sinks, shown)
		done[d.Sink] = true
	}
	for _, s := range l.Sinks() {
		if done[s.Name] || s.Needs() > info.ID.Seq {
			continue
		}
		shown := api.BatchSink{Name: s.Name, State: "waiting"}
		if d, ok := underWay[s.Name]; ok {
			shown.State, shown.Attempts, shown.Error, shown.StartedAt = string(d.State), d.Attempts, d.Error, instant(d.StartedAt)
		} else if f, ok := failing[s.Name]; ok && f.Cursor.Seq == info.ID.Seq {
			// The sink cannot open its destination, so it never gets to this batch.
			shown.State, shown.Error = string(f.State), f.LastError
		}
		b.Sinks = append(b.Sinks, shown)
	}
	slices.SortFunc(b.Sinks, func(x, y api.BatchSink) int { return cmp.Compare(x.Name, y.Name) })
	return b
}

// Config is the configuration in force, secrets redacted.
func (v *views) Config() string {
	text, err := v.n.current().Render()
	if err != nil {
		return "# " + err.Error() + "\n"
	}
	return text
}
