// Package status reports on a running node. It provides the node's readiness and status, the long
// lists such as gaps and parked records, the metrics that are derived from the status, the node's
// part of a support bundle, and the data for the web UI.
//
// Nothing in this package modifies the gateway, and all methods are safe for concurrent use.
// Information that is only available on a lane's leader is requested from that leader. The names of
// those operations are sent between nodes, so they must never change.
package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/gateway/internal/recovery/rewind/remnant"
	"forebay/internal/api"
	"forebay/internal/base/release"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/receiver/httpin"
	"forebay/replicate"
)

// Reporter tells what this node knows by itself. It implements admin.Reporter. All fields are
// required.
type Reporter struct {
	Lanes   *lanes.Set
	InForce *inforce.Config
	Members Members
	Posts   Posts
	// ConfigStatus tells which configuration and which limits are in force.
	ConfigStatus func() *api.ConfigStatus
	// Audit returns nil unless this node is auditing the sink.
	Audit func(sink string) *api.SinkAudit
	// Certificates has the certificates that this node uses.
	Certificates *Certificates
}

// Members is what the status needs to know about the cluster. No method blocks.
type Members interface {
	// MissingSink says which sink of the other nodes this node lacks, or returns "".
	MissingSink() string
	// Preferred names the node that should lead a lane.
	Preferred(lane uint32) string
}

// Posts is what the status needs to know about the HTTP receivers. No method blocks.
type Posts interface {
	// Writer returns nil unless this node leads the lane.
	Writer(lane uint32) *httpin.Writer
	Refusals() []httpin.Refusals
	CSVWarnings() []api.CSVWarning
}

// laneStatus describes one lane for a [Reporter].
type laneStatus struct {
	*lanes.Lane
	of *Reporter
}

func (v *Reporter) lane(local *lanes.Lane) laneStatus { return laneStatus{local, v} }

// Ready lists what keeps the node from being ready.
func (v *Reporter) Ready() []string {
	// The stage is read before the lanes, because it ends at the moment when they are published.
	stage, stopping, all := v.Lanes.Stage(), v.Lanes.Stopping(), v.Lanes.All()
	switch {
	case stopping:
		return []string{"the node is stopping"}
	case stage != "":
		return []string{stage}
	case len(all) == 0:
		return []string{"the log is being opened"}
	}
	var reasons []string
	if sink := v.Lanes.FencedSink(); sink != "" {
		reasons = append(reasons, "a newer log has taken over the destination of sink "+sink+
			", which happens after an adoption. This gateway no longer accepts records over HTTP; stop all of its nodes")
	}
	if missing := v.Members.MissingSink(); missing != "" {
		reasons = append(reasons, missing)
	}
	for _, local := range all {
		if reason := local.Complete(local.Declines()); reason != "" && !slices.Contains(reasons, reason) {
			// All lanes usually share one reason.
			reasons = append(reasons, reason)
		}
		for _, reason := range v.lane(local).ready() {
			reason = local.Complete(reason)
			if len(all) > 1 {
				reason = fmt.Sprintf("lane %d: %s", local.Number, reason)
			}
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) == 0 && !v.Lanes.HasWorked() && len(v.InForce.File().HTTPSources()) > 0 {
		return []string{ReasonNoLaneWorks}
	}
	return reasons
}

// ReasonNoLaneWorks is why a starting node with an HTTP receiver is not ready, although it knows the leaders.
const ReasonNoLaneWorks = "no lane accepts records yet, because the leaders are still opening their sinks"

// ready lists what keeps the lane from being ready: to receive if this node leads it, otherwise to
// take over.
func (local laneStatus) ready() []string {
	now := local.State()
	stage, l, lead := now.Stage, now.Copy, now.Lead
	switch {
	case lead != nil:
		return append(local.intakeReady(lead), local.Destinations.Problems(l)...)
	case stage != "":
		return []string{stage}
	case l == nil:
		return []string{"the log is being opened"}
	}
	at := l.Status()
	switch {
	case at.Leader == "" || at.Leader == local.of.InForce.First.Node.ID:
		return []string{api.ReasonNoLeader}
	case !l.Elects():
		return []string{"this node is catching up with the log and is not yet a voter"}
	case !local.CaughtUp.Load():
		return []string{"this node is catching up with the leader's log"}
	}
	return nil
}

// receiverReasons lists what keeps a leader from receiving. A rebalance does not count, because a
// receiver that has joined once in this term will join again.
func receiverReasons(l *lanes.Lead, s receiver.Status) []string {
	if s.Joined {
		l.Joined.Store(true)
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
		return []string{"all partitions are waiting because Kafka no longer has their next offsets; see `forebay gaps list`"}
	case blocked > 0 && out+blocked == len(s.Partitions):
		return []string{"all partitions are waiting for an operator; see `forebay gaps list`"}
	case diverged > 0 && out+blocked+diverged == len(s.Partitions):
		return []string{"all partitions are waiting for an operator; see `forebay status`"}
	case !l.Joined.Load():
		return []string{"joining the consumer group"}
	}
	return nil
}

// nodeStatus is the status without its lanes.
func (v *Reporter) nodeStatus() api.Status {
	reasons := v.Ready()
	s := api.Status{
		Gateway: v.InForce.First.Node.Gateway, Node: v.InForce.First.Node.ID, Version: release.Version,
		Ready: len(reasons) == 0, Reasons: append([]string{}, reasons...), Lanes: []api.Lane{},
	}
	s.Config = v.ConfigStatus()
	s.RefusedPosts = v.refusedPosts()
	s.CSVWarnings = v.Posts.CSVWarnings()
	s.Warnings = v.ownWarnings()
	for _, n := range v.parkedUse().warnings() { // every node has all lanes, so no other node is asked
		s.Warnings = append(s.Warnings, api.NodeWarning{Notice: n})
	}
	return s
}

// ownWarnings lists the notices that only this node can know. The other nodes ask for them.
func (v *Reporter) ownWarnings() (warnings []api.NodeWarning) {
	for _, n := range v.Certificates.warnings(time.Now()) {
		warnings = append(warnings, api.NodeWarning{Node: v.InForce.First.Node.ID, Notice: n})
	}
	return warnings
}

// Status tells what the node is doing.
func (v *Reporter) Status() api.Status {
	s := v.nodeStatus()
	for _, local := range v.Lanes.All() {
		lane, _ := local.View()
		if lane == nil && v.Lanes.Hub() == nil {
			continue // a single node shows no lane until it is open
		}
		if lane != nil {
			if identity, formed := lane.Identity(); formed {
				s.LogID = identity.LogID.String()
			}
			s.GivenUp = append(s.GivenUp, positions.GivenUp(lane)...)
		}
		s.Lanes = append(s.Lanes, v.lane(local).status())
	}
	return s
}

// status describes the lane as this node knows it. For a closed lane it gives only the reason.
func (local laneStatus) status() api.Lane { return local.complete(local.rawStatus()) }

func (local laneStatus) rawStatus() api.Lane {
	now := local.State()
	lane, lead, damage := now.Copy, now.Lead, now.Damage
	if lane == nil {
		return api.Lane{Lane: local.Number, Role: api.RoleClosed, Closed: local.WhyClosed(), Sinks: []api.Sink{}, Partitions: []api.Partition{}}
	}
	at := lane.Status()
	l := api.Lane{
		Lane: local.Number, Role: at.Role, Leader: at.Leader, Term: at.Term, Problem: damage,
		Log:    api.Log{First: at.First, Last: at.Last, Floor: at.Floor, Bytes: at.Bytes, Reach: shownReach(lane)},
		Intake: api.Intake{Limit: int64(inforce.GatewayMaxRate(local.of.InForce.File())), HeldBy: at.Held},
		Batches: api.Batches{
			LastCut:         record.BatchID{Lane: local.Number, Seq: lane.LastSeq()}.String(),
			IntervalSeconds: time.Duration(local.of.InForce.File().Batch.Interval).Seconds(),
		},
		Sinks: []api.Sink{}, Partitions: []api.Partition{},
	}
	if local.of.Lanes.Clustered() {
		l.Preferred, l.From = local.of.Members.Preferred(local.Number), local.of.InForce.First.Node.ID
	}
	l.Sinks = local.sinkStatus(lane, lead)
	for _, s := range l.Sinks {
		l.Batches.Active = max(l.Batches.Active, int(s.Behind))
	}
	l.Warnings = slices.Concat(batchWarnings(l.Sinks), valueWarnings(spareValues(lane, l.Sinks), len(l.Sinks)))
	if lead == nil {
		if at.Leader == local.of.InForce.First.Node.ID {
			l.Problem = cmp.Or(damage, local.Declines())
		}
		return l
	}
	l.Intake.Backpressure = local.Backpressure.Load()
	local.showIntake(&l, lead.Intake)
	showAdoption(&l, lane)
	return l
}

// complete completes the commands in a lane's status.
func (local laneStatus) complete(l api.Lane) api.Lane {
	l.Problem, l.Closed = local.Complete(l.Problem), local.Complete(l.Closed)
	for i := range l.Sinks {
		l.Sinks[i].LastError = local.Complete(l.Sinks[i].LastError)
	}
	for i := range l.Partitions {
		l.Partitions[i].Detail = local.Complete(l.Partitions[i].Detail)
	}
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

// SinksOf is the part of the status that describes the sinks of a lane that this node leads.
func (v *Reporter) SinksOf(local *lanes.Lane, lead *lanes.Lead) []api.Sink {
	described := v.lane(local)
	return described.complete(api.Lane{Sinks: described.sinkStatus(lead.Claim.Lane, lead)}).Sinks
}

// columnsOf leaves out the columns that the mapping in force, which a resume may have loaded, keeps empty on purpose.
func (local laneStatus) columnsOf(sink string, lead *lanes.Lead) *api.SinkColumns {
	columns := api.ShowColumns(lead.Batcher.Findings(sink))
	if version := local.of.InForce.Setup().Versions[sink]; version != nil && columns != nil && len(columns.AlwaysNil) > 0 {
		columns.AlwaysNil = slices.DeleteFunc(columns.AlwaysNil, remnant.RulesOf(version.Remap.Load().Settings.Mapping).Omits)
	}
	return columns
}

// sinkStatus joins the cursors of the log with what the batcher is doing.
func (local laneStatus) sinkStatus(lane *replicate.Lane, lead *lanes.Lead) []api.Sink {
	var counts map[string]batcher.Counts
	doing := map[string]batcher.SinkStatus{}
	if lead != nil {
		counts = lead.Batcher.Counts()
		for _, s := range lead.Batcher.Status() {
			doing[s.Name] = s
		}
	}
	known, logged, parked := lane.Sinks(), sync.OnceValue(lane.Positions), lane.ParkedTotals()
	list := make([]api.Sink, 0, len(known))
	for _, s := range known {
		settings, configured := local.of.InForce.File().Sinks[s.Name]
		shown := api.Sink{
			Name: s.Name, Cursor: record.BatchID{Lane: local.Number, Seq: s.Cursor}.String(), State: "idle",
			Parked: s.Parked, Dropped: s.Dropped, Configured: configured, Behind: s.Behind,
			Sent: s.Sent, Redriven: s.Redriven, Rewind: rewind.Progress(lane, s), MissedDeletes: backfill.MissedDeletes(lane, s.Name),
		}
		shown.Acknowledge = settings.Acknowledged()
		if isWaiting := shown.Rewind != nil && shown.Rewind.State == api.RewindWaiting; isWaiting && configured && local.Number == 0 {
			shown.Rewind.Unchecked = cannotFindRepeats(local.of.InForce.File(), s.Name)
		}
		if total, has := parked[s.Name]; has {
			shown.ParkedNow = &api.SinkParked{Records: total.Records, Since: rewindTime(lane, s, total.FirstSeq), Keyed: KeyingOf(&settings)}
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
			shown.LastSuccess, shown.HeldBy, shown.GathersUntil = Instant(at.LastSuccess), at.HeldBy, Instant(at.GathersUntil)
			if o := at.Obstacle; o != nil && o.Evidence != batcher.EvidenceOthersFail && !s.Paused {
				shown.Obstacle = new(ShowObstacle(o))
			}
		}
		if c, ok := counts[s.Name]; ok {
			shown.Counts = &api.SinkCounts{Written: c.Written, LeftOut: c.LeftOut, Since: c.Since.UTC(), Partial: deliveredBefore(lane, s, c.Since)}
			shown.Columns = local.columnsOf(s.Name, lead)
			shown.Warnings = lead.Batcher.Warnings(s.Name)
			shown.Notices = notice.Texts(shown.Warnings)
			if recent, mostly := lead.Batcher.MostlyRefused(s.Name); mostly {
				shown.Refusing = &api.SinkRefusing{Records: recent.Records(), Refused: recent.Refused, Reason: recent.Reason}
			}
		}
		if local.Number == 0 {
			shown.Audit = local.audit(s.Name)
		}
		local.showBackfill(&shown, s, logged)
		list = append(list, shown)
		delete(doing, s.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(doing)) {
		list = append(list, api.Sink{Name: name, State: string(doing[name].State), LastError: doing[name].LastError, Configured: true})
	}
	return list
}

// audit completes the commands in the state of a sink's audit.
func (local laneStatus) audit(sink string) *api.SinkAudit {
	report := local.of.Audit(sink)
	if report == nil {
		return nil
	}
	shown := *report
	shown.Reason, shown.Repair = local.Complete(report.Reason), nil
	shown.VerifyOlder = local.Complete(report.VerifyOlder)
	for _, step := range report.Repair {
		shown.Repair = append(shown.Repair, local.Complete(step))
	}
	return &shown
}

// Instant returns a time as the API shows it: in UTC, or nil for the zero time.
func Instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

func millis(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

// Config is the configuration in force, secrets redacted.
func (v *Reporter) Config() string {
	text, err := v.InForce.File().Render()
	if err != nil {
		return "# " + err.Error() + "\n"
	}
	return text
}

// ShowObstacle describes the record that is blocking a sink.
func ShowObstacle(o *batcher.Obstacle) api.Obstacle {
	first := o.Records[0]
	return api.Obstacle{
		Lane: o.Cursor.Lane, Cursor: o.Cursor.String(), Count: len(o.Records), Evidence: api.Evidence(o.Evidence),
		Topic: first.Topic, Partition: first.Partition, Offset: first.Offset,
	}
}

// deliveredBefore reports whether a sink may have delivered a batch before some time.
func deliveredBefore(log *replicate.Lane, sink record.SinkState, at time.Time) bool {
	_, isWhole := log.Reach()
	first, isKnown := log.DoneOf(sink.Name, log.FirstSeq())
	return sink.Delivered > 0 && (!isWhole || !isKnown || first.StartedAt < at.UnixMilli())
}
