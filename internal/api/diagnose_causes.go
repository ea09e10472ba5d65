package api

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/hold"
	"forebay/internal/notice"
	"forebay/internal/record"
)

// cause is something that several findings can go back to.
type cause struct{ kind, name string }

// linkCauses numbers the findings that share a cause, directly or through another finding.
func (d *diagnosis) linkCauses() {
	first := map[cause]int{}
	for i := range d.found {
		f := &d.found[i]
		for _, c := range d.causesOf(*f) {
			earlier, seen := first[c]
			if !seen {
				first[c] = i
				continue
			}
			d.link(earlier, i)
			if c.kind == "error" {
				f.Brief = f.brief(d.found[earlier])
			}
		}
	}
}

// brief shortens a finding whose error an earlier finding already includes.
func (f Finding) brief(earlier Finding) string {
	what, _, _ := strings.Cut(f.Text, ": ")
	if f.OfSink() {
		return what + ", for the same reason."
	}
	return what + ": same error as receiver " + earlier.Subject + "."
}

// link gives the later finding, and all that are linked to it, the number of the earlier one.
func (d *diagnosis) link(earlier, later int) {
	if d.found[earlier].Cause == 0 {
		d.found[earlier].Cause = earlier + 1
	}
	from, to := d.found[later].Cause, d.found[earlier].Cause
	for i := range d.found {
		if i == later || (from != 0 && d.found[i].Cause == from) {
			d.found[i].Cause = to
		}
	}
}

// causesOf lists what a finding may share with others, each once.
func (d *diagnosis) causesOf(f Finding) (causes []cause) {
	add := func(holds bool, kind, name string) {
		if c := (cause{kind, name}); holds && !slices.Contains(causes, c) {
			causes = append(causes, c)
		}
	}
	add(f.OfSink(), "sink", f.Subject)
	add(f.Code == notice.Node || f.Code == notice.NodeAway, "node", f.Subject)
	add(f.Code == notice.Intake || f.Code == notice.PartitionWithoutLeader, f.Kind, receiverOf(f))
	root := f.errorRoot()
	add(root != "", "error", root)
	if _, why, ok := strings.Cut(f.Text, ": "); ok {
		add(f.Code == notice.Lane, "lane", rootOf(laneNumber.ReplaceAllString(why, "")))
	}
	for _, node := range d.away() {
		add(f.Code == notice.LaneWithoutLeader || (f.Code == notice.Cluster && slices.Contains(strings.Fields(f.Text), node)), "node", node)
	}
	for _, l := range d.status.Lanes {
		if !slices.Contains(f.Lanes, l.Lane) {
			continue
		}
		stalled := f.Code == notice.LaneWithoutLeader || f.Code == notice.Lane || f.Code == notice.SinkBehind
		add(stalled && d.leaderless(l), "leader", "")
		add(stalled && slices.Contains(d.away(), l.Leader), "node", l.Leader)
		limit := hold.Parse(l.Intake.HeldBy).Limit
		if f.Code == notice.LogFull {
			add(limit == hold.MaxBytes || limit == hold.MaxBatches, "sink", d.furthestBehind(f.Lanes))
		}
	}
	return causes
}

// receiverOf names the receiver of a finding about the intake or about a topic.
func receiverOf(f Finding) string {
	if f.Code == notice.Intake {
		return f.Subject
	}
	return record.ReceiverOf(f.Subject)
}

// errorRoot returns a key that is equal for sinks, or for named receivers, that have the same
// error. It returns "" for any other finding.
func (f Finding) errorRoot() string {
	what, why, ok := strings.Cut(record.Redact(f.Text), ": ")
	if !ok || f.Subject == "" {
		return ""
	}
	switch f.Code {
	case notice.SinkFailed, notice.SinkFailing, notice.SinkBlocked:
		return rootOf(why)
	case notice.Intake:
		return f.Kind + " " + receiverRootOf(why)
	case notice.ReceiverRefusing:
		// Other status codes are caused by a client or by the receiver's own settings.
		if strings.Contains(what, withStatus(http.StatusServiceUnavailable)) {
			return f.Kind + " " + why
		}
	}
	return ""
}

var (
	serverAddress = regexp.MustCompile(`[\w.\[\]-]+:\d{2,5}\b`)
	groupName     = regexp.MustCompile(`group "[^"]*"`)
	laneNumber    = regexp.MustCompile(`\blanes?[ /-]\d+`)
)

// receiverRootOf removes the details in which two receivers with the same error can differ: the
// name of the consumer group, the order of the brokers, and the broker that was tried last. It
// keeps the configured brokers, which precede the first colon, so that outages of two Kafka
// clusters remain two causes.
func receiverRootOf(text string) string {
	summary, _, _ := strings.Cut(text, ": ")
	servers := serverAddress.FindAllString(strings.ReplaceAll(summary, "[", " "), -1)
	if len(servers) == 0 {
		servers = serverAddress.FindAllString(text, 1)
	}
	slices.Sort(servers)
	return strings.Join(servers, ",") + " " + groupName.ReplaceAllString(serverAddress.ReplaceAllString(text, ""), "group")
}

// rootOf reduces a sink's error to what other sinks would say of the same trouble: the server and
// the innermost error. "Permission denied" alone would link sinks that have nothing in common.
func rootOf(text string) string {
	parts := strings.Split(text, ": ")
	server, innermost := serverAddress.FindString(text), parts[len(parts)-1]
	if server == "" && !strings.HasPrefix(innermost, "no space left") {
		return text
	}
	return server + " " + innermost
}
