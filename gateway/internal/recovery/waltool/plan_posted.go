package waltool

// postedEnd returns an offset above every readable posted offset, including those in entries that
// are dropped. It is 0 if nothing readable mentions posted records.
func (p *repairPlan) postedEnd() int64 {
	end := max(p.known.PostedEnd(), p.after.PostedEnd())
	for name, next := range p.facts.next {
		if p.facts.posted[name.topic] {
			end = max(end, next)
		}
	}
	return end
}
