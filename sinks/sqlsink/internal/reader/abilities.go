package reader

import "forebay/internal/readback"

// Abilities implements [readback.Capable].
func (r *rowReader) Abilities() readback.Abilities {
	return readback.Abilities{
		Evaluator:     r,
		NeedsPrefetch: r.NeedsPrefetch,
		Prefetch:      r.Prefetch,
		AssumeSet:     r.AssumeSet,
		HasOlderRows:  r.HasOlderRows,
		DroppedTables: r.DroppedTables,
	}
}

// Abilities implements [readback.Capable].
func (r *keyReader) Abilities() readback.Abilities {
	return readback.Abilities{
		Keyed:         r,
		Database:      r.database(),
		UseLocators:   r.UseLocators,
		FindKeyed:     r.FindKeyed,
		NeedsPrefetch: r.NeedsPrefetch,
		Prefetch:      r.Prefetch,
		AssumeSet:     r.AssumeSet,
		HasOlderRows:  r.HasOlderRows,
		DroppedTables: r.DroppedTables,
	}
}

// Abilities implements [readback.Capable].
func (r *trial) Abilities() readback.Abilities {
	return readback.Abilities{
		FilledColumns:       r.FilledColumns,
		ResetsOnlyGenerated: r.ResetsOnlyGenerated,
		StoredTables:        r.StoredTables,
	}
}
