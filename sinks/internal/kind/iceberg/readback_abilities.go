package iceberg

import "forebay/internal/readback"

// Abilities implements [readback.Capable].
func (r *reader) Abilities() readback.Abilities {
	return readback.Abilities{
		UseDeliveries: r.UseDeliveries,
		NoteDelivery:  r.NoteDelivery,
		AssumeSet:     r.AssumeSet,
		Explain:       r.Explain,
	}
}

// Abilities implements [readback.Capable].
func (r *keyReader) Abilities() readback.Abilities {
	return readback.Abilities{
		Keyed:       r,
		UseLocators: r.UseLocators,
		FindKeyed:   r.FindKeyed,
		AssumeSet:   r.AssumeSet,
	}
}

// Abilities implements [readback.Capable].
func (r *setReader) Abilities() readback.Abilities {
	return readback.Abilities{
		Evaluator:     r,
		UseDeliveries: r.UseDeliveries,
		NoteDelivery:  r.NoteDelivery,
		AssumeSet:     r.AssumeSet,
		HasOlderRows:  r.HasOlderRows,
		DroppedTables: r.DroppedTables,
		Explain:       r.Explain,
	}
}

// Abilities implements [readback.Capable].
func (r setKeyReader) Abilities() readback.Abilities {
	abilities := r.setReader.Abilities()
	abilities.Keyed = r
	abilities.UseLocators = r.UseLocators
	abilities.FindKeyed = r.FindKeyed
	return abilities
}
