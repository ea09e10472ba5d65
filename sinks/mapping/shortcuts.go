package mapping

import (
	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/shortcut"
	"forebay/sinks/mapping/internal/syntax"
)

// shortcuts contains the shortcuts of a Program, and the evaluator that runs them.
type shortcuts struct {
	shortcut.Evaluator

	when, each shortcut.Func
	cells      []shortcut.Func
	// computed lists the columns that an expression or a schema fills.
	computed []int

	run     *evaluation
	current *item
	event   *event
}

func newShortcuts(p *Program) *shortcuts {
	s := &shortcuts{run: &p.run, current: &p.item, event: &p.event, cells: make([]shortcut.Func, len(p.cells))}
	s.Host = shortcut.Host{
		Variable:     s.variable,
		TimeParser:   s.timeParser,
		PassNils:     p.run.passNils,
		KeepSpelling: p.run.keepsSpelling,
	}
	s.when = s.Compile(syntax.Parse(p.config.When))
	s.each = s.Compile(syntax.Parse(p.config.Each))
	for i, name := range p.names {
		if p.cells[i] != nil {
			s.cells[i] = s.Compile(p.declared[name].syntax)
			if p.config.Hides() {
				s.cells[i] = shortcut.OnlyScalars(s.cells[i])
			}
		}
		if p.cells[i] != nil || i < len(p.fields) {
			s.computed = append(s.computed, i)
		}
	}
	return s
}

// timeParser implements [shortcut.Host.TimeParser].
func (s *shortcuts) timeParser(layout *notation.Layout) func(text string) (ms int, err error) {
	if layout == nil {
		return s.run.usualTime
	}
	return func(text string) (int, error) { return s.run.timeIn(layout, text) }
}

func (s *shortcuts) variable(name string) shortcut.Func {
	return func(v *typed.Value) bool {
		rec := s.run.rec
		switch {
		case name == "topic":
			*v = typed.OfText(rec.SourceTopic())
		case name == "receiver":
			*v = typed.OfText(rec.Receiver())
		case name == "partition":
			*v = ofInt(rec.Partition)
		case name == "offset":
			*v = ofInt(rec.Offset)
		case name == "timestamp":
			*v = ofInt(rec.Timestamp)
		case name == "op":
			*v = typed.OfText(string(s.event.op))
		case name == "recordType":
			*v = s.event.recordType()
		case name == "key":
			*v = ofText(rec.Key)
		case name == "value":
			*v = ofText(rec.Value)
		case name == "index" && s.current.exists:
			*v = ofInt(s.current.index)
		case name == "item" && s.current.raw != nil:
			*v = *s.current.raw
		default:
			return false
		}
		return true
	}
}
