package offline

// postedEnd is above every posted offset that is readable, including those of the entries that go.
// It is 0 if nothing readable tells of posted records.
func (p *repairPlan) postedEnd() int64 {
	end := max(p.known.PostedEnd(), p.after.PostedEnd())
	for name, next := range p.facts.next {
		if p.facts.posted[name.topic] {
			end = max(end, next)
		}
	}
	return end
}
