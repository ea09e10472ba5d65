package reload

import (
	"encoding/json"
	"fmt"
	"slices"

	"forebay/internal/api"
	"forebay/internal/record"
)

// Key names the administrative value in which a lane's log holds the agreement.
const Key = "config"

const (
	format = 1
	// maxStored is below the 64 KiB that a value of the log may have.
	maxStored = 56 << 10
	// These bound the history: its entries, the changes of one entry, and the bytes of one text.
	maxHistory = 100
	maxChanges = 40
	maxText    = 120
)

// agreement is the value under Key. It holds no secret, and no digest of one.
type agreement struct {
	Format int `json:"format"`
	// Revision counts the writes of the value. Each has an entry in History.
	Revision uint64 `json:"revision"`
	// Reload is the revision of the last reload, Attempt its id, and Fingerprint what it agreed.
	Reload      uint64 `json:"reload,omitempty"`
	Attempt     string `json:"attempt,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
	// Away lists the members that have missed the last reload and not adopted it yet.
	Away   []string        `json:"away,omitempty"`
	Limits []api.RateLimit `json:"limits,omitempty"`
	// History is newest first. Only lane 0 has it.
	History []api.ConfigEvent `json:"history,omitempty"`
}

// parse decodes the value. An empty text gives the zero agreement, as before the first write.
func parse(text string) (agreement, error) {
	var a agreement
	if text == "" {
		return a, nil
	}
	if err := json.Unmarshal([]byte(text), &a); err != nil || a.Format != format {
		return agreement{}, fmt.Errorf("the value %q in the log is not in format %d because a newer version of Forebay wrote it; upgrade this node", Key, format)
	}
	return a, nil
}

// encode drops the oldest history until the value fits.
func (a agreement) encode() string {
	a.Format, a.History = format, a.History[:min(len(a.History), maxHistory)]
	for {
		text, _ := json.Marshal(a) // cannot fail for strings, numbers and ordinary times
		if len(text) <= maxStored || len(a.History) == 0 {
			return string(text)
		}
		a.History = a.History[:len(a.History)-max(1, len(a.History)/8)]
	}
}

// head is the agreement without its history.
func (a agreement) head() agreement {
	a.History = nil
	return a
}

// next returns the following revision, with its entry in the history.
func (a agreement) next(e api.ConfigEvent) agreement {
	a.Revision++
	e.Revision, e.Who = a.Revision, shorten(e.Who)
	e.More = max(0, len(e.Changes)-maxChanges)
	e.Changes = slices.Clone(e.Changes[:len(e.Changes)-e.More])
	for i := range e.Changes {
		c := &e.Changes[i]
		c.Key, c.Old, c.New = shorten(c.Key), shorten(c.Old), shorten(c.New)
	}
	a.History = append([]api.ConfigEvent{e}, a.History...)
	return a
}

func shorten(text string) string {
	if len(text) <= maxText {
		return text
	}
	return record.Clip(text, maxText) + "…"
}
