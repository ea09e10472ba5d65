package api

import "forebay/internal/notice"

// nodeWarnings reports what the nodes say about themselves and about the gateway.
func (d *diagnosis) nodeWarnings() {
	for _, w := range d.status.Warnings {
		about := "Gateway"
		if w.Node != "" {
			about = "Node " + w.Node
		}
		d.addWarning(about, w.Node, nil, w.Notice)
	}
}

// laneWarnings gives one finding for the lanes that agree.
func (d *diagnosis) laneWarnings() {
	var all []notice.Notice
	lanes := map[notice.Notice][]uint32{}
	for _, l := range d.status.Lanes {
		for _, n := range l.Warnings {
			if lanes[n] == nil {
				all = append(all, n)
			}
			lanes[n] = append(lanes[n], l.Lane)
		}
	}
	for _, n := range all {
		d.addWarning(lanesText(lanes[n]), "", lanes[n], n)
	}
}

// addWarning turns a notice into sentences, the first of which begins with about.
func (d *diagnosis) addWarning(about, subject string, lanes []uint32, n notice.Notice) {
	n.Message, n.Next = about+": "+d.quote(n.Message), sentence(n.Next)
	d.found = append(d.found, NewFinding(subject, lanes, n))
}

// sinkWarnings reports what the sinks say about their destinations. Lanes that agree give one finding.
func (d *diagnosis) sinkWarnings() {
	type ofSink struct {
		sink string
		notice.Notice
	}
	var all []ofSink
	lanes := map[ofSink][]uint32{}
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			for _, warning := range s.warnings() {
				n := ofSink{s.Name, warning}
				if lanes[n] == nil {
					all = append(all, n)
				}
				lanes[n] = append(lanes[n], l.Lane)
			}
		}
	}
	for _, n := range all {
		d.addWarning("Sink "+n.sink, n.sink, lanes[n], n.Notice)
	}
}

// warnings falls back to the texts, because a leader older than 0.7 reports no codes.
func (s Sink) warnings() []notice.Notice {
	if len(s.Warnings) > 0 {
		return s.Warnings
	}
	return notice.FromTexts(s.Notices)
}
