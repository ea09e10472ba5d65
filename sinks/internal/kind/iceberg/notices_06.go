package iceberg

import "fmt"

// importNotices reads the property in which version 0.6 saved a lane's warnings about reset columns and keys.
func (s *Sink) importNotices(v *view, lane uint32) {
	s.rows.ImportNotices(v.Properties[fmt.Sprint(ownPrefix, "warnings.", lane)], v.shape())
}
