// Package sourcedial is the contract between package sqlsink and the built-in dialects whose tables
// `forebay audit --source` can compare. The gateway does not see it: it receives the result as
// [readback.Abilities.Database], which is nil for all other dialects.
package sourcedial

import "forebay/internal/readback"

// Dialect is a dialect that can open read-only connections to its own database and to a source.
type Dialect interface{ readback.Dialer }
