package state

// The bounds of the state and of its entries.
//
// Deprecated: The package enforces them. They stay for programs that were written against
// release 0.2.
const (
	MaxDropped = maxDropped // dropped records that are remembered
	MaxHistory = maxHistory // gaps that are kept, and topic changes
	MaxKey     = maxKey     // bytes in the name of an administrative value
	MaxRanges  = maxRanges  // ranges of offsets that are kept for batches
	MaxReason  = maxReason  // bytes in a reason
	MaxSkip    = maxSkip    // batch numbers that one entry gives up
	MaxValues  = maxValues  // administrative values
	MaxVoid    = maxVoid    // batches without records that one entry makes
)
