package preflight

// The released sinks expose Request and SinkPlan, whose exported fields would therefore become a part
// of the stable API. These functions give access to the fields that only the gateway needs.

// Preparation receives the script of `forebay sinks prepare`.
type Preparation struct {
	// Add appends a step. Either argument may be "".
	Add func(comment, sql string)
}

// WithPreparation returns a request that asks an SQL sink for the statements that would fix its
// findings, in place of the findings themselves. The sink reports only failures to produce them.
func WithPreparation(r Request, p *Preparation) Request {
	r.preparation = p
	return r
}

// PreparationOf returns the argument of [WithPreparation], or nil.
func PreparationOf(r Request) *Preparation { return r.preparation }

// Disabled lists the foreign keys and triggers that a sink turns off in one table.
type Disabled struct {
	Table string
	// Constraints has phrases such as `trigger "touch"`.
	Constraints []string
}

// AddDisabled adds a table to the result of [DisabledIn].
func AddDisabled(p *SinkPlan, d Disabled) { p.disabled = append(p.disabled, d) }

// DisabledIn returns what the setting replica turns off.
func DisabledIn(p *SinkPlan) []Disabled { return p.disabled }
