package upsert

import (
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
)

// refusals collects those of all passes.
type refusals struct {
	list sinks.Refusals
	// places has the number of each refused record in the batch, and refused the set of those.
	places  map[record.RecordID]int
	refused map[int]bool
	settled bool
}

func (r *refusals) add(rec *record.Record, place int, reason error) error {
	if r.settled {
		return errors.New("another writer changed a row that the batch depends on, so the batch will be written again")
	}
	if err := r.list.Add(rec, reason); err != nil {
		r.settle() // the error holds the list
		return err
	}
	if r.places == nil {
		r.places = map[record.RecordID]int{}
		r.refused = map[int]bool{}
	}
	r.refused[place] = true
	all := r.list.List()
	r.places[all[len(all)-1].RecordID] = place
	return nil
}

// settle sorts the list, and closes it.
func (r *refusals) settle() []record.Refusal {
	r.settled = true
	all := r.list.List()
	slices.SortFunc(all, func(a, b record.Refusal) int { return r.places[a.RecordID] - r.places[b.RecordID] })
	return all
}
