package api

import "forebay/internal/notice"

// notices reports what the sinks say about their destinations. Lanes that agree give one finding.
func (d *diagnosis) notices() {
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
		shown := n.Notice
		shown.Message, shown.Next = "Sink "+n.sink+": "+d.quote(n.Message), sentence(n.Next)
		d.found = append(d.found, NewFinding(n.sink, lanes[n], shown))
	}
}

// warnings falls back to the texts, because a leader older than 0.7 reports no codes.
func (s Sink) warnings() []notice.Notice {
	if len(s.Warnings) > 0 {
		return s.Warnings
	}
	return notice.FromTexts(s.Notices)
}
