package lanefile

import "fmt"

// LogEnd is the newest entry in a lane's log and snapshots. It is zero if there is none.
type LogEnd struct{ Index, Term uint64 }

// Observe moves the end to this entry, if the entry is newer.
func (r *LogEnd) Observe(index, term uint64) {
	if term > r.Term || (term == r.Term && index > r.Index) {
		r.Index, r.Term = index, term
	}
}

// CheckMissingFile accepts a missing stable.db only beside an empty log. The file is durable
// before the first entry is written, and a new one would start again at term 0.
func (r LogEnd) CheckMissingFile(path string) error {
	if r.Index == 0 {
		return nil
	}
	return &StableError{path, fmt.Sprintf("the file is missing, but the log contains entries up to %d", r.Index), nil}
}

// CheckStoredTerm refuses a term older than the log. A term is stored before any of its entries.
func (r LogEnd) CheckStoredTerm(path string, term uint64) error {
	if r.Term <= term {
		return nil
	}
	return &StableError{path, fmt.Sprintf("the file records term %d, but entry %d has the later term %d", term, r.Index, r.Term), nil}
}

// CheckEmptyLog refuses an empty log if the stored term is above 1. Such a term proves that the
// log once had entries.
func CheckEmptyLog(dir string, term uint64) error {
	if term <= 1 {
		return nil
	}
	return &LogLostError{Dir: dir, Term: term}
}
