package iceberg

import (
	"fmt"

	"forebay/sinks/internal/kind/iceberg/state"
)

// importNotices reads the property in which version 0.6 saved a lane's warnings about reset columns and keys.
func (s *Sink) importNotices(v *state.View, lane uint32) {
	s.rows.ImportNotices(v.Properties[fmt.Sprint(state.OwnPrefix, "warnings.", lane)], v.Shape())
}
