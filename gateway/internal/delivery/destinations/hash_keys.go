package destinations

import (
	"cmp"
	"context"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/base/retry"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// noHashKey is the check value of a mapping without a hashKey.
const noHashKey = "none"

// The nodes apply a reload a moment apart, so a disagreement counts only after several polls.
const hashKeyPolls, hashKeyPause = 8, 250 * time.Millisecond

// HashKeyCheck is equal on nodes whose settings have the same hashKey, and does not reveal the key.
func HashKeyCheck(settings *config.Sink) string {
	return cmp.Or(mapping.HashKeyCheck(cmp.Or(settings.Mapping, &sinks.Mapping{})), noHashKey)
}

// checkHashKey prevents an opening or a delivery with a key that the log does not know, until the other
// nodes use that key too.
func (cl *claimer) checkHashKey(ctx context.Context, name string, settings *config.Sink) error {
	if cl.rewinding || !cl.node.Clustered() || cl.knowsHashKey(name, settings) {
		return nil
	}
	for polls := 1; ; polls++ {
		err := cl.compareHashKeys(ctx, name, settings)
		if err == nil {
			return nil
		}
		if polls == hashKeyPolls || retry.Sleep(ctx, hashKeyPause) != nil {
			return sinks.Reopen(err) // which bounds the backoff
		}
	}
}

// knowsHashKey reports whether the lanes have been opened with this key, and none with another key since.
func (cl *claimer) knowsHashKey(name string, settings *config.Sink) bool {
	own := HashKeyCheck(settings)
	isKnown := own == noHashKey
	for _, l := range cl.copies() {
		h, _ := holdersOf(l, name)
		if h.HashKey != "" && h.HashKey != own {
			return false
		}
		isKnown = isKnown || h.HashKey == own || h.lastUsed(settings) // a leader of 0.6 records only the mapping
	}
	return isKnown
}

// noteHashKey leaves the field empty for a sink that has never had a key.
func (h *holders) noteHashKey(settings *config.Sink) {
	if own := HashKeyCheck(settings); own != noHashKey || h.HashKey != "" {
		h.HashKey = own
	}
}
