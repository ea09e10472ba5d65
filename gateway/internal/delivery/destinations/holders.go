package destinations

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
)

// holders records who delivered a sink's batches. It is the value held/<sink>.
//
// record.SinkState.Delivered alone does not say what a destination must have. Each node may have
// its own destination, and a cursor that was set back says nothing about earlier batches.
type holders struct {
	// By is the present holder: the place, preceded by the node id unless the destination is
	// shared. It is "" until a leader has opened the destination.
	By string `json:"by,omitempty"`
	// Unused says that the sink got its cursor unopened, and was not opened since. An empty By is
	// no proof of that: an adoption leaves it empty, and so does a leader of 0.2 that delivers.
	Unused bool `json:"unused,omitempty"`
	// Below says that the destination of By must have all batches before this one.
	Below uint64 `json:"below,omitempty"`
	// Others holds the same for earlier holders.
	Others map[string]uint64 `json:"others,omitempty"`
	// Unmarked says that all delivered batches from this one on were empty, and need no marks.
	Unmarked uint64 `json:"unmarked,omitempty"`
	// Reached is the highest cursor that was set back. This log has delivered all batches below
	// it.
	Reached uint64 `json:"reached,omitempty"`
	// Lacked lists the holders for which the cursor was set back. Each holder lacked batches below
	// the number stored for it.
	Lacked map[string]uint64 `json:"lacked,omitempty"`
	// Renamed says that the done entries of earlier batches went away with a former name.
	Renamed bool `json:"renamed,omitempty"`
	// Mappings lists the mappings that the sink has used, oldest first.
	Mappings []Mapped `json:"mappings,omitempty"`
	// HashKey is the [HashKeyCheck] of the last opening. It is "" if the sink has never had a hashKey.
	HashKey string `json:"hashKey,omitempty"`
	writings
}

// maxHolders bounds Others. The holder with the oldest delivery is dropped first.
const maxHolders = 64

// holders reads the value. recorded is false if there is none, as in a log of 0.2.
func (cl *claimer) holders(name string) (h holders, recorded bool) { return holdersOf(cl.lane, name) }

func holdersOf(l positions.Values, name string) (h holders, recorded bool) {
	text, there := sinkstate.Holders.Of(l, name)
	return h, there && json.Unmarshal([]byte(text), &h) == nil
}

func (cl *claimer) setHolders(ctx context.Context, name string, h holders) error {
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if before, _ := sinkstate.Holders.Of(cl.lane, name); before == string(text) {
		return nil
	}
	return cl.term.Set(ctx, sinkstate.Holders.Key(name), string(text))
}

// holder names this node's destination, in the form of holders.By.
func (cl *claimer) holder(name, place string) string {
	if cl.shared(name) {
		return place
	}
	return cl.config.Node.ID + " " + place
}

// nodeOfHolder extracts the node id from a holder's name. The destination must not be shared.
func nodeOfHolder(who string) string {
	node, _, _ := strings.Cut(who, " ")
	return node
}

// neverOpened tells whether a sink has no cursor yet, or got it while its destination was away.
func (cl *claimer) neverOpened(name string) bool {
	_, there := cl.lane.Sink(name)
	h, recorded := cl.holders(name)
	return !there || (recorded && h.By == "")
}

// expected says what to demand of a destination. claimed means that it must name the sink as its
// owner. It must have all batches below held; 0 demands none.
func (cl *claimer) expected(name, place string) (claimed bool, held uint64) {
	known, there := cl.lane.Sink(name)
	if !there {
		return false, 0
	}
	h, recorded := cl.holders(name)
	who := cl.holder(name, place)
	switch {
	case !recorded:
		// A log of 0.2 knows only the place. A sink that is not exactly-once may point elsewhere
		// by now.
		claimed = cl.exactlyOnce(name) || (cl.shared(name) && place == known.Destination)
	case h.By == "":
		return false, 0 // no leader has opened it
	case h.By == who || cl.exactlyOnce(name):
		claimed, held = true, h.Below
		if known.Delivered > 0 {
			held = max(held, known.Delivered+1)
		}
	default:
		held, claimed = h.Others[who], h.Others[who] > 0
	}
	if cl.atMostOnce(name) {
		held = 0 // its cursor moves before anything is written
	}
	return claimed && known.Cursor > 1, held
}

// noteSetBack records the facts that would be lost when the cursor is set back to batch `to`. The
// destination at place must have all earlier batches, and lacks batches up to `last`.
func (cl *claimer) noteSetBack(ctx context.Context, name, place string, to, last uint64) error {
	known, _ := cl.lane.Sink(name)
	h, _ := cl.holders(name)
	h.setBack(cl.holder(name, place), known.Cursor, to, last)
	return cl.setHolders(ctx, name, h)
}

// setBack notes that the cursor goes back to batch `to`, because the holder `who` lacks batches up
// to `last`.
func (h *holders) setBack(who string, cursor, to, last uint64) {
	if h.Others[who] > 0 && h.By != who {
		h.Others[who] = to
		h.retire(cursor) // handTo will see only the lower cursor
	} else {
		h.Below = to
		delete(h.Others, h.By)
	}
	h.Reached = max(h.Reached, cursor)
	maps.DeleteFunc(h.Lacked, func(_ string, below uint64) bool { return below <= cursor })
	if h.Lacked == nil {
		h.Lacked = map[string]uint64{}
	}
	h.Lacked[who] = max(h.Lacked[who], last+1)
}

// retire notes which batches the present holder must have when it is opened again.
func (h *holders) retire(cursor uint64) {
	if h.Unmarked > 0 {
		cursor = min(cursor, h.Unmarked)
	}
	h.Others[h.By] = max(h.Others[h.By], cursor)
}

// handTo notes that the holder `who` takes over from the present holder, at the cursor.
func (h *holders) handTo(who string, cursor uint64) {
	if h.Others == nil {
		h.Others = map[string]uint64{}
	}
	if len(h.Others) >= maxHolders {
		delete(h.Others, slices.MinFunc(slices.Collect(maps.Keys(h.Others)), func(a, b string) int { return int(h.Others[a]) - int(h.Others[b]) }))
	}
	h.retire(cursor)
	delete(h.Others, who)
	h.By, h.Below = who, 0
}

// noteHolder records this node's destination as the present holder, once it is open. It also
// records the mapping of settings, which may be nil.
func (cl *claimer) noteHolder(ctx context.Context, name, place string, settings *config.Sink) error {
	known, there := cl.lane.Sink(name)
	h, _ := cl.holders(name)
	who := cl.holder(name, place)
	holderChanges := h.By != "" && h.By != who && !cl.exactlyOnce(name)
	switch {
	case !there:
		h = holders{} // drop what a removed sink of that name left
	case holderChanges && cl.allRun(version03):
		h.handTo(who, known.Cursor)
	case holderChanges: // a node of 0.2 may have delivered since, without recording it
		h.Others, h.Below = nil, 0
	}
	h.By, h.Unused, h.Unmarked = who, false, 0
	if settings != nil && !cl.rewinding {
		h.adoptRules(settings, known, RewindOf(cl.lane, name).ID)
		h.noteHashKey(settings)
		// The topics that a rewind leaves out keep the rows of the earlier mapping.
		h.noteMapping(settings, max(known.Cursor, cl.narrowingAt(name, known.Cursor).Until), time.Now())
	}
	return cl.setHolders(ctx, name, h)
}
