package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/base/retry"
	"forebay/receiver/internal/kafkaconn"
)

// groupTakenError means that the consumer group belongs to someone else, or may do so.
type groupTakenError struct {
	text string // for the operator; "" during the few seconds that it takes to find out
}

func (e *groupTakenError) Error() string {
	return cmp.Or(e.text, "checking whether another gateway is using the consumer group")
}

const (
	// pulseSilence is how long a gateway may send no pulse before it counts as stopped. Pulses
	// come every second, or every 1.5 s from a gateway before version 0.5.
	pulseSilence = 3 * time.Second
	// ownerPause is the wait between two checks of a group whose owner is not yet known.
	ownerPause = 200 * time.Millisecond
)

// ownership decides who owns the consumer group, by the rules in DESIGN.md. It does no I/O
// except through its arguments. One goroutine uses it at a time.
type ownership struct {
	cfg     *Config
	self    identity
	silence time.Duration // pulseSilence, except in tests
	fresh   bool          // the log had no offsets when this receiver began

	member   string    // our id in the group, or ""
	fencings int       // how often we were fenced, each within fencedWindow of the last
	fenced   bool      // we were fenced since our last join
	tookOver time.Time // when we replaced a member that named no log
	rivals   map[string]*rival
	verdict  *groupTakenError // the last one
}

// rival is another gateway that has members in the group.
type rival struct {
	seen    time.Time // when it was first seen
	pulses  map[uint32]pulse
	changed time.Time // when pulses last changed
	alive   bool      // proven to run; holds until Kafka lists none of its members
}

// evidence is the input of a verdict.
type evidence struct {
	now    time.Time
	view   groupView
	topics []string // the topics that we subscribe to
	known  []string // the topics that the log has offsets of
	pulses func() map[string]map[uint32]pulse
}

// judge returns nil if this lane may be in the group.
func (o *ownership) judge(e evidence) *groupTakenError {
	switch {
	case e.view.kind != kafkaconn.Classic:
		o.rivals, o.verdict = nil, o.judgeOtherType(e.view)
	case len(e.view.members) == 0:
		o.rivals, o.verdict = nil, nil
	case !e.view.stable:
		o.verdict = o.judgeRebalance(e)
	case e.view.protocol != strategyName:
		o.verdict = &groupTakenError{o.takenText("consumers other than Forebay", e.view.members)}
	default:
		o.verdict = o.judgeMembers(e)
	}
	if o.verdict == nil && !o.fenced && slices.ContainsFunc(e.view.members, func(m groupMember) bool {
		return m.instance == o.cfg.InstanceID && m.id != o.member && m.data.Log == ""
	}) {
		o.tookOver = e.now
	}
	return o.verdict
}

// judgeOtherType judges a group in which the broker assigns the partitions. No gateway makes one.
func (o *ownership) judgeOtherType(view groupView) *groupTakenError {
	switch {
	case view.kind == kafkaconn.Share:
		return &groupTakenError{fmt.Sprintf("cannot join group %q because it is a share group, which Forebay does not support. To fix this, %s", o.cfg.Group, o.cfg.ownGroupHint())}
	case len(view.members) == 0 && !view.hidden:
		return nil // a join makes it a classic group, with the same offsets
	case view.kind == kafkaconn.Streams:
		return &groupTakenError{o.takenText("a Kafka Streams application", view.members)}
	}
	return &groupTakenError{o.takenText("consumers other than Forebay", view.members)}
}

// judgeRebalance judges during a rebalance. Only instance ids and pulses are visible then.
func (o *ownership) judgeRebalance(e evidence) *groupTakenError {
	named, others := false, []groupMember(nil)
	for _, m := range e.view.members {
		switch name := gatewayOf(m.instance); {
		case m.id == o.member:
			return nil // the session checks again
		case name == o.self.Gateway:
			named = true
		case name != "":
			others = append(others, m)
		}
	}
	switch {
	case o.verdict != nil && o.verdict.text != "":
		return o.verdict
	case !named && len(others) > 0:
		return &groupTakenError{} // a join would also wait for the rebalance
	case o.fenced && o.fresh:
		return &groupTakenError{} // two gateways started at once: wait to identify the other
	}
	for log, lanes := range e.pulses() {
		for _, p := range lanes {
			if o.fresh && log != o.self.Log && !p.stopped && e.now.Sub(time.UnixMilli(p.at)).Abs() < o.silence {
				return &groupTakenError{}
			}
		}
	}
	return nil
}

func (o *ownership) judgeMembers(e evidence) *groupTakenError {
	var own []groupMember
	others := make(map[string][]groupMember)
	for _, m := range e.view.members {
		name := m.owner()
		switch {
		case m.data.Lanes == 0: // no gateway: it is assigned nothing
		case m.data.Log == o.self.Log, m.data.Log == "" && o.isOwnLegacy(m, e):
			own = append(own, m)
		default:
			others[name] = append(others[name], m)
		}
	}
	maps.DeleteFunc(o.rivals, func(name string, _ *rival) bool { return others[name] == nil })
	var verdict *groupTakenError
	for _, name := range sortedKeys(others) {
		v := o.judgeRival(o.rival(name, e.now), others[name], own, e)
		if v != nil && (verdict == nil || verdict.text == "") {
			verdict = v
		}
	}
	return verdict
}

// owner identifies a member's gateway: by its log, or by its name if it runs 0.2.
func (m groupMember) owner() string { return cmp.Or(m.data.Log, "name "+gatewayOf(m.instance)) }

func (o *ownership) rival(name string, now time.Time) *rival {
	if o.rivals == nil {
		o.rivals = make(map[string]*rival)
	}
	if o.rivals[name] == nil {
		o.rivals[name] = &rival{seen: now}
	}
	return o.rivals[name]
}

// isOwnLegacy reports whether a member of 0.2 counts as this gateway's. Such members name no log.
func (o *ownership) isOwnLegacy(m groupMember, e evidence) bool {
	if r := o.rivals[m.owner()]; r != nil && r.alive {
		return false
	}
	if (m.instance != "" && gatewayOf(m.instance) != o.self.Gateway) || m.data.Lanes != o.cfg.Lanes {
		return false
	}
	// We replaced the member, and it fenced us in turn. Our own deposed leader may do that once.
	if o.fenced && e.now.Sub(o.tookOver) < fencedWindow && (o.fresh || o.fencings > 1) {
		o.rival(m.owner(), e.now).alive = true
		return false
	}
	if o.fresh && len(e.known) == 0 {
		return slices.Equal(slices.Sorted(slices.Values(m.topics)), e.topics)
	}
	return len(e.known) == 0 || slices.ContainsFunc(m.topics, func(t string) bool {
		return slices.Contains(e.known, t) || o.cfg.readsTopic(t)
	})
}

// judgeRival decides between this gateway and one other.
func (o *ownership) judgeRival(r *rival, members, own []groupMember, e evidence) *groupTakenError {
	other := oldestIdentity(members)
	tookOurs := o.fenced && slices.ContainsFunc(members,
		func(m groupMember) bool { return m.instance == o.cfg.InstanceID })
	ours := oldestIdentity(own)
	if ours.Log == "" && tookOurs {
		ours = o.self
	}
	switch {
	case other.Log == "" && !r.alive && (len(own) > 0 || tookOurs),
		ours.Log != "" && other.Log != "" && ours.before(other):
		delete(o.rivals, members[0].owner()) // we were first
		return nil
	case tookOurs:
		r.alive = true
	}
	if !r.alive && !slices.ContainsFunc(members, func(m groupMember) bool { return !m.data.exited(o.self.Machine) }) {
		return nil
	}
	timeout := cmp.Or(time.Duration(other.SessionMs)*time.Millisecond, o.cfg.SessionTimeout)
	r.alive = r.alive || e.now.Sub(r.seen) > timeout+o.silence // Kafka would have dropped it
	if !r.alive && other.Log != "" {
		r.update(e.pulses()[other.Log], e.now)
		if !r.alive && r.stopped(e.now, o.silence) {
			return nil
		}
	}
	whose := fmt.Sprintf("another gateway named %q", cmp.Or(other.Gateway, gatewayOf(members[0].instance)))
	switch {
	case r.alive:
		return &groupTakenError{o.takenText(whose, members)}
	case len(own) > 0:
		return nil // we are already in, and leave only for a gateway that is proven to run
	case other.Log != "" && (len(r.pulses) > 0 || e.now.Sub(r.seen) < o.silence):
		return &groupTakenError{}
	}
	return &groupTakenError{fmt.Sprintf("consumer group %q still lists %s (%s) as a member. "+
		"If that gateway has stopped, this gateway will start consuming automatically within %v. If it is still running, %s",
		o.cfg.Group, whose, describeMembers(members), timeout, o.cfg.ownGroupHint())}
}

// oldestIdentity returns the identity with the oldest log. It is zero if no member names a log.
func oldestIdentity(members []groupMember) identity {
	var found identity
	for _, m := range members {
		if m.data.Log != "" && (found.Log == "" || m.data.before(found)) {
			found = m.data.identity
		}
	}
	return found
}

// update stores the rival's pulses. A pulse newer than the previous one proves that it runs.
func (r *rival) update(pulses map[uint32]pulse, now time.Time) {
	for lane, p := range pulses {
		was, ok := r.pulses[lane]
		r.alive = r.alive || (ok && p.at > was.at && !p.stopped)
	}
	if !maps.Equal(pulses, r.pulses) {
		r.pulses, r.changed = pulses, now
	}
}

// stopped reports whether every lane of the rival has stopped or fallen silent. Silence is
// measured on both gateways' clocks, because the rival's may be ahead.
func (r *rival) stopped(now time.Time, silence time.Duration) bool {
	for _, p := range r.pulses {
		if !p.stopped && now.Sub(time.UnixMilli(p.at)) < silence && now.Sub(r.changed) < silence {
			return false
		}
	}
	return len(r.pulses) > 0
}

func (c Config) ownGroupHint() string {
	return "set " + c.fullKey("group") + " to a name that only this gateway uses, and restart this gateway"
}

func (o *ownership) takenText(whose string, members []groupMember) string {
	return fmt.Sprintf("consumer group %q is in use by %s (%s). This gateway will not consume until the group is free. To fix this, %s",
		o.cfg.Group, whose, describeMembers(members), o.cfg.ownGroupHint())
}

// describeMembers lists hosts, client ids and topics, so that an operator can find the members.
func describeMembers(members []groupMember) string {
	if len(members) == 0 {
		return "Kafka does not list the members because this user is not authorized to describe their topics"
	}
	var hosts, topics, clients []string
	for _, m := range members {
		host := m.address
		if m.data.Host != "" {
			host = m.data.Host + " at " + host
		}
		hosts, topics = append(hosts, host), append(topics, m.topics...)
		if m.data.Lanes == 0 {
			clients = append(clients, m.client)
		}
	}
	text := "host " + shortList(hosts)
	if len(clients) > 0 {
		text += "; client ID " + shortList(clients)
	}
	if len(topics) > 0 {
		text += "; topics " + shortList(topics)
	}
	return text
}

// shortList joins the first five names. It truncates and escapes them, because they are untrusted.
func shortList(names []string) string {
	const most = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	var shown []string
	for _, name := range names[:min(most, len(names))] {
		quoted := fmt.Sprintf("%.250q", name)
		shown = append(shown, quoted[1:len(quoted)-1])
	}
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(shown, ", ")
}

// checkOwner judges the result of describe, and puts the verdict into the status.
func (r *Receiver) checkOwner(ctx context.Context, k *kafkaconn.Client, view groupView, failed error, topics []string) error {
	o := &r.owner
	switch {
	case errors.Is(failed, kerr.GroupAuthorizationFailed):
		o.verdict = nil
	case failed == nil:
		o.verdict = o.judge(evidence{
			now: time.Now(), view: view, topics: topics, known: r.topicLog.Topics(),
			pulses: func() map[string]map[uint32]pulse { return queryPulses(ctx, k) },
		})
	} // without an answer the last verdict stands
	if o.verdict == nil {
		r.problem(problemOwner, "")
		return nil
	}
	if o.verdict.text != "" {
		r.problem(problemGroup, "")
		r.problem(problemOwner, o.verdict.text)
	}
	return o.verdict
}

// verifyOwner ends the session if an older gateway is in the group. That happens when two gateways
// start at once, because both get in. It returns as soon as no rival is left, or if Kafka refuses
// to describe the group.
func (s *session) verifyOwner(ctx context.Context) {
	for s.r.owner.self.Log != "" {
		view, err := describe(ctx, s.kafka)
		if kafkaconn.MayPass(err) && retry.Sleep(ctx, kafkaconn.GroupQueryTimeout) == nil {
			continue
		}
		if err != nil {
			return
		}
		if err := s.r.checkOwner(ctx, s.kafka, view, nil, s.plan.topics); err != nil {
			s.cancel(err)
			return
		}
		if len(s.r.owner.rivals) == 0 || retry.Sleep(ctx, ownerPause) != nil {
			return
		}
	}
}
