package adopt

import (
	"fmt"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/hiding"
)

// keepRules carries over what the present log knows about the rules that hide fields, so that the new
// log can still report a change that splits a table.
func (p *planner) keepRules() {
	for i := range p.Sinks {
		s := &p.Sinks[i]
		c, _ := destinations.CompareRules(p.present.lanes, &p.file.Config, s.Name, s.Name)
		if s.Basis == NewDestination || !hiding.MayKeepKeys(c.Settings) {
			continue
		}
		s.Rules = c.Written
		if len(s.Rules) > 0 && p.presentIsUsable() {
			continue
		}
		s.Rules = append(s.Rules, hiding.Assumed(c.Settings.Mapping))
		if m := c.Settings.Mapping; m != nil && len(m.Hash) > 0 {
			p.Advice = append(p.Advice, fmt.Sprintf("Sink %s hashes fields, and Forebay cannot determine which hashKey its existing rows have. "+
				"Check that the key is unchanged before you start the gateway, because another key splits a table whose key is hashed.", s.Name))
		}
	}
}
