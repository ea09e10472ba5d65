package api

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/base/hint"
	"forebay/internal/base/hold"
	"forebay/internal/notice"
	"forebay/internal/record"
)

// Reasons that a lane gives for not being ready. A leader that cannot work gives them in turn.
const (
	ReasonNoLeader     = "there is no leader yet"
	ReasonOpeningSinks = "the node is checking the destinations of its sinks"
)

// oldReasonOpeningSinks is ReasonOpeningSinks as nodes up to 0.5 word it. A client diagnoses the
// status of a node of 0.2 itself, so it must recognize this wording too.
const oldReasonOpeningSinks = "the destinations of the sinks are being looked at"

// Diagnose lists what is wrong, worst first, including what the operator has acknowledged. It is a
// pure function. Pass a nil cluster if there is none or it is unknown. When all is well, the list is
// empty but not nil.
func Diagnose(s Status, cluster *Cluster) []Finding {
	d := &diagnosis{status: s, cluster: cluster, found: []Finding{}}
	if cluster == nil || !cluster.Outside { // an outsider's view of the lanes is stale
		d.lanes()
		d.intake()
		d.drained()
		d.sinks()
		d.backfills()
		d.missedDeletes()
		d.units()
		d.quotedDocuments()
		d.refusals()
		d.sinkWarnings()
		d.laneWarnings()
		d.audits()
		d.postedCSV()
		d.partitions()
		d.members()
		d.configs()
	}
	d.nodeWarnings()
	d.refusedPosts()
	d.reasons()
	sortFindings(d.found)
	d.linkCauses()
	return d.found
}

type diagnosis struct {
	status  Status
	cluster *Cluster
	found   []Finding
	// quoted holds the node's texts that findings already contain, so that none appears twice.
	quoted []string
}

// add reports a notice about a sink, topic, receiver or node. It drops the next step if the message
// already names a command.
func (d *diagnosis) add(subject string, lanes []uint32, n notice.Notice) {
	if hint.NamesCommand(record.Redact(n.Message)) {
		n.Next = ""
	}
	d.found = append(d.found, NewFinding(subject, lanes, n))
}

// quote turns a text of the node into a sentence, and remembers it as reported.
func (d *diagnosis) quote(text string) string {
	if text == "" {
		return ""
	}
	d.quoted = append(d.quoted, text)
	return sentence(text)
}

// sentence ends a text with a period, unless it is empty or a question.
func sentence(text string) string {
	if text == "" || strings.HasSuffix(text, "?") {
		return text
	}
	return strings.TrimRight(text, ". ") + "."
}

// repeatsQuote tells whether a text contains one that a finding quotes. A node may put the lane or
// the sink in front of it, so the two need not be equal. No wording matters here.
//
// It compares texts because a status has no field that ties a reason to its lane or sink. The
// status, or a lane's part of it, can come from a node of 0.2.
func (d *diagnosis) repeatsQuote(text string) bool {
	return slices.ContainsFunc(d.quoted, func(q string) bool { return strings.Contains(text, q) })
}

// groupLanes collects the lanes that give the same text. Lanes that give "" are left out.
func (d *diagnosis) groupLanes(textOf func(Lane) string, each func(text string, lanes []uint32)) {
	var texts []string
	lanes := map[string][]uint32{}
	for _, l := range d.status.Lanes {
		text := textOf(l)
		if text == "" {
			continue
		}
		if lanes[text] == nil {
			texts = append(texts, text)
		}
		lanes[text] = append(lanes[text], l.Lane)
	}
	for _, text := range texts {
		each(text, lanes[text])
	}
}

// troubles is groupLanes for a receiver's problems. Each lane names the broker that it has tried
// last, so texts that differ only in addresses count as the first of them.
func (d *diagnosis) troubles(receiver string, each func(text string, lanes []uint32)) {
	first := map[string]string{}
	d.groupLanes(func(l Lane) string {
		if receiver == "" && len(l.Receivers) > 0 {
			return ""
		}
		text := l.problemOf(receiver)
		d.quote(text)
		shape := serverAddress.ReplaceAllString(text, "")
		first[shape] = cmp.Or(first[shape], text)
		return first[shape]
	}, each)
}

// in names some lanes, as in " in lanes 0, 2". It returns "" if they are all the lanes.
func (d *diagnosis) in(lanes []uint32) string {
	if len(lanes) == len(d.status.Lanes) {
		return ""
	}
	return " in " + plural(len(lanes), "lane ", "lanes ") + numbers(lanes)
}

// lookHelp names the command that tells more about lanes and nodes.
func (d *diagnosis) lookHelp() string {
	if d.cluster != nil || len(d.status.Lanes) > 1 {
		return "Run `forebay operator peers` to see the state of each node."
	}
	return "Check the node's log output for details, and run `forebay status --watch` to see when the state changes."
}

// leaderless tells whether nobody leads a lane. A single node that is starting does not count.
func (d *diagnosis) leaderless(l Lane) bool {
	return l.Leader == "" && (d.cluster != nil || len(d.status.Lanes) > 1)
}

func (d *diagnosis) lanes() {
	var none []uint32
	for _, l := range d.status.Lanes {
		if d.leaderless(l) {
			none = append(none, l.Lane)
		}
	}
	if len(none) > 0 {
		d.quoted = append(d.quoted, ReasonNoLeader)
		n := notice.Notice{Code: notice.LaneWithoutLeader, Next: d.lookHelp()}
		n.Message = fmt.Sprintf("%s %s %s no leader, so ingestion and delivery have stopped there.",
			plural(len(none), "Lane", "Lanes"), numbers(none), plural(len(none), "has", "have"))
		if away := d.away(); len(away) > 0 {
			n.Message += fmt.Sprintf(" %s %s unreachable.", strings.Join(away, " and "), plural(len(away), "is", "are"))
			n.Next = "More than half of the nodes must be running, so start the nodes that are down. " + n.Next
		}
		d.add("", none, n)
	}
	d.groupLanes(func(l Lane) string {
		if d.leaderless(l) {
			return ""
		}
		return l.Problem
	}, func(text string, lanes []uint32) {
		d.quoted = append(d.quoted, ReasonNoLeader, ReasonOpeningSinks, oldReasonOpeningSinks)
		d.add("", lanes, notice.Notice{Code: notice.Lane, Message: lanesText(lanes) + ": " + d.quote(text), Next: d.lookHelp()})
	})
	d.groupLanes(func(l Lane) string { return l.Closed }, func(text string, lanes []uint32) {
		d.add(d.status.Node, lanes, notice.Notice{
			Code:    notice.Node,
			Message: fmt.Sprintf("%s %s not open on node %s: %s", lanesText(lanes), plural(len(lanes), "is", "are"), d.status.Node, d.quote(text)),
			Next:    d.lookHelp(),
		})
	})
}

func (d *diagnosis) intake() {
	d.receivers()
	d.troubles("", func(text string, lanes []uint32) {
		d.add("", lanes, notice.Notice{
			Code:    notice.Intake,
			Message: "Kafka receiver" + d.in(lanes) + ": " + d.quote(text),
			Next:    "Run `forebay config show` to check the active receiver.kafka settings.",
		})
	})
	d.groupLanes(func(l Lane) string {
		if narrowed := l.Intake.Narrowed; narrowed != nil {
			return narrowed.Reason
		}
		return ""
	}, func(text string, lanes []uint32) {
		d.add("", lanes, notice.Notice{
			Code:    notice.Intake,
			Message: lanesText(lanes) + ": " + d.quote(text),
			Next: "Records of the other topics remain in Kafka for now. " +
				"If a sink keeps failing, fix it, or revert its change in the configuration file and run `forebay config reload`.",
		})
	})
	d.groupLanes(func(l Lane) string {
		if !hold.Parse(l.Intake.HeldBy).ByLog() { // a cap on the rate is no problem
			return ""
		}
		return l.Intake.HeldBy
	}, d.logFull)
}

// receivers reports each receiver by itself, in a gateway that names them.
func (d *diagnosis) receivers() {
	var seen []string
	for _, l := range d.status.Lanes {
		for _, r := range l.Receivers {
			if slices.Contains(seen, r.Name) {
				continue
			}
			seen = append(seen, r.Name)
			d.troubles(r.Name, func(text string, lanes []uint32) {
				d.add(r.Name, lanes, notice.Notice{
					Code:    notice.Intake,
					Message: "Receiver " + r.Name + d.in(lanes) + ": " + d.quote(text),
					Next:    "Run `forebay config show` to check the receiver's active settings.",
				})
			})
		}
	}
}

// problemOf returns what hinders a receiver in this lane, or "". The name is "" in a gateway that
// does not name its receivers.
func (l Lane) problemOf(receiver string) string {
	for _, r := range l.Receivers {
		if r.Name == receiver {
			return r.Problem
		}
	}
	switch {
	case receiver != "":
		return ""
	case l.Intake.Narrowed != nil:
		return l.Intake.Narrowed.Trouble
	}
	return l.Intake.Problem
}

func (d *diagnosis) logFull(heldBy string, lanes []uint32) {
	why, room := "the disk that holds the data directory is nearly full", "Free up space on that disk."
	switch reason := hold.Parse(heldBy); {
	case reason.Limit == hold.MaxBytes:
		why, room = "the log is full", "To allow a larger log, raise wal.maxBytes and reload the configuration."
	case reason.Limit == hold.MaxBatches:
		why, room = "the log has reached its maximum number of batches", ""
	case heldBy == hold.NoInodes:
		why, room = "the disk that holds the data directory is full", "Delete files from that disk to free inodes; `df -i` shows how many are in use."
	case reason.Limit == hold.Others:
		why, room = "too few of the other nodes have enough free disk space", "Free up disk space on one of the other nodes."
	}
	n := notice.Notice{Code: notice.LogFull}
	n.Message = fmt.Sprintf("Ingestion is paused%s: %s (%s). New records remain in Kafka.", d.in(lanes), why, heldBy)
	help := "Run `forebay status --watch` to see when ingestion resumes."
	if last := d.furthestBehind(lanes); last != "" {
		n.Message += fmt.Sprintf(" Sink %s is preventing the log from releasing old batches.", last)
		help = fmt.Sprintf("Run `forebay sinks list` to check the state of sink %s, and fix whatever is delaying it. "+
			"Alternatively, run `forebay sinks detach %[1]s` to free the log; only Kafka then retains the sink's records.", last)
	}
	n.Next = strings.TrimSpace(help + " " + room)
	d.add("", lanes, n)
}

// configs reports the members that run with other settings than this node.
func (d *diagnosis) configs() {
	c := d.status.Config
	if c == nil || d.cluster == nil {
		return
	}
	var others []string
	for _, m := range d.cluster.Members {
		fingerprint, differs := c.Differing[m.Node]
		switch {
		case !slices.Contains(c.Away, m.Node):
			if differs {
				others = append(others, m.Node+" has "+fingerprint)
			}
		case m.Reachable && m.Problem == "": // otherwise members has reported it
			d.add(m.Node, nil, notice.Notice{
				Code:    notice.Config,
				Message: fmt.Sprintf("Node %s has not applied the configuration reload of revision %d, so it may still be using old tokens or passwords.", m.Node, c.Revision),
				Next:    "Check that node's log output for the reason. The node rereads its configuration file every second.",
			})
		}
	}
	if len(others) > 0 && !slices.Contains(c.Away, d.status.Node) {
		d.add("", nil, notice.Notice{
			Code:    notice.Config,
			Message: fmt.Sprintf("The nodes are running with different shared settings: %s has fingerprint %s, but %s.", d.status.Node, c.Fingerprint, strings.Join(others, ", ")),
			Next: "This is normal during a rolling restart. Otherwise, run `forebay config reload --dry-run` to see which keys differ, " +
				"make the configuration files match, and reload.",
		})
	}
}

// reasons adds the reasons for not being ready that no finding has reported yet.
func (d *diagnosis) reasons() {
	var unreported []string
	for _, reason := range d.status.Reasons {
		if !d.repeatsQuote(reason) {
			unreported = append(unreported, reason)
		}
	}
	if len(unreported) > 0 {
		text := "Not ready: " + d.quote(strings.Join(mergeLanes(unreported), "; "))
		d.add(d.status.Node, nil, notice.Notice{Code: notice.NotReady, Message: text, Next: d.lookHelp()})
	}
}

// laneReason matches a reason of one lane.
var laneReason = regexp.MustCompile(`(?s)^lane (\d+): (.*)`)

// mergeLanes gives a reason once, with all lanes that have it.
func mergeLanes(reasons []string) (merged []string) {
	lanes := map[string][]string{}
	for _, reason := range reasons {
		parts := laneReason.FindStringSubmatch(reason)
		if parts == nil {
			merged = append(merged, reason)
			continue
		}
		if lanes[parts[2]] == nil {
			merged = append(merged, parts[2])
		}
		lanes[parts[2]] = append(lanes[parts[2]], parts[1])
	}
	for i, reason := range merged {
		if all := lanes[reason]; all != nil {
			merged[i] = plural(len(all), "lane ", "lanes ") + strings.Join(all, ", ") + ": " + reason
		}
	}
	return merged
}

func lanesText(lanes []uint32) string { return plural(len(lanes), "Lane ", "Lanes ") + numbers(lanes) }

func plural[N int | int64 | uint64](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// numbers lists the first few, and counts the rest.
func numbers[N int32 | uint32](all []N) string {
	const most = 8
	var words []string
	for _, n := range all[:min(len(all), most)] {
		words = append(words, strconv.FormatInt(int64(n), 10))
	}
	text := strings.Join(words, ", ")
	if len(all) > most {
		text += fmt.Sprintf(" and %d more", len(all)-most)
	}
	return text
}
