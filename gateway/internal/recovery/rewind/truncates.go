package rewind

import (
	"fmt"

	"forebay/internal/api"
)

// erasedConcern rejects a command that would repeat a truncate, and lose data that no record restores.
func (v keyVerdict) erasedConcern() concern {
	if v.Erased.Count == 0 {
		return concern{risk: api.RiskValues}
	}
	return concern{api.RiskValues, fmt.Sprintf("The range contains a truncate event, which empties its table. %d rows have data that no later record restores, such as %s. "+
		"Choose a position after the event. If that data should be deleted, add --accept=values.", v.Erased.Count, v.Erased.Example)}
}

// truncatedWarnings counts the rows that the source has truncated, and that the table still has.
func (v keyVerdict) truncatedWarnings() []string {
	if v.Truncated.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d rows, such as %s, will be deleted, because a truncate event follows their last records.", v.Truncated.Count, v.Truncated.Example)}
}
