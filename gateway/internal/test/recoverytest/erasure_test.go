package recoverytest

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// exportFile is where the operator saves the accepted deletions, beside the first node's configuration.
const exportFile = "deletions.json"

// isSound reports whether all missing rows of a sink would be those that an event removes.
func (s *story) isSound(k *sink) bool { return !k.damaged && !s.blocked[k.name()] && s.isRight(k) }

// erase deletes the rows of one user, and accepts that.
func (s *story) erase(k *sink) {
	// The audit cannot attribute these rows to their records, and the command says so.
	isAmbiguous := k.kind == requests || k.takesPosts || (s.recreated && !k.kind.isUpsert() && k.kind != totals)
	rows := s.rows(k)
	if isAmbiguous || !s.isSound(k) || len(rows) == 0 {
		return
	}
	id := pick(s.rand, rows).ID
	s.t.Log("event: user", id, "is erased from", k.kind)
	s.removeRows(k, fmt.Sprint("id = ", id), func(r placedRow) bool { return r.ID == id })
	k.tampered = true
	for _, c := range s.source.history {
		if c.id == id {
			k.erased[c.seq] = true
		}
	}
	line := "forebay audit -c forebay.toml --accept-deleted --since oldest --apply --sink " + k.name()
	if s.rand.IntN(3) == 0 && !s.recreated {
		line += " --from-kafka"
	}
	s.t.Log(s.gateway.insists(line).out)
	must(s.t, os.WriteFile(s.gateway.nodes[0].path(exportFile), []byte(s.gateway.insists("forebay deletions export").out), 0o600))
	s.hasExport = true
	s.judge(k)
}

// eraseAndRepair also draws what comes between the two.
func (s *story) eraseAndRepair(k *sink) {
	pick(s.rand, []func(*sink){s.erase, s.erase, s.removeExpired})(k)
	s.work()
	pick(s.rand, []func(*sink){s.breakMapping, s.breakMapping, s.truncate, s.expire, s.loseDisks})(k)
	s.work()
	s.repair(k)
}

// removeExpired is the job that deletes old rows. It tells the gateway nothing.
func (s *story) removeExpired(k *sink) {
	if !k.expires || !s.isSound(k) {
		return
	}
	s.t.Log("event: the old rows of", k.kind, "are removed")
	s.removeRows(k, "made = '"+longAgo+"'", func(r placedRow) bool {
		if r.Made == longAgo {
			k.removed[r.Seq] = true
		}
		return r.Made == longAgo
	})
	s.judge(k)
}

// removeRows takes the same condition in SQL and as a function.
func (s *story) removeRows(k *sink, where string, matches func(placedRow) bool) {
	for _, r := range s.allRows(k) {
		// An update would need the row, so the user's next change creates it again.
		if last := s.source.last[r.ID]; matches(r) && k.kind == debezium {
			last.op = "d"
			s.source.last[r.ID] = last
		}
	}
	if k.kind.isTable() {
		s.database.exec("DELETE FROM " + k.table + " WHERE " + where)
		return
	}
	for _, name := range batchFiles(s.t, s.folder()) {
		kept := slices.DeleteFunc(linesOf(s.t, name), func(line string) bool {
			r, isRow := rowOfLine(s.t, line)
			return isRow && matches(r)
		})
		must(s.t, os.WriteFile(name+".new", []byte(strings.Join(kept, "")), 0o600))
		must(s.t, os.Rename(name+".new", name))
	}
}

// recreateExpiredRows follows a repair, which does not restore the rows of expired records. An update would
// need such a row, so the user's next change creates it again.
func (s *story) recreateExpiredRows(k *sink) {
	if k.kind != debezium || !k.expires {
		return
	}
	for id, last := range s.source.last {
		if last.isOld {
			last.op = "d"
			s.source.last[id] = last
		}
	}
}

// checkStillGone applies to every sink, even to one that is damaged or was given up.
func (s *story) checkStillGone(k *sink) {
	s.t.Helper()
	for _, r := range s.allRows(k) {
		id, seq := r.ID%100, r.Seq // undo the mistakes wrongKey and wrongVersion
		if k.kind == versioned && seq >= 1000 {
			seq /= 1000
		}
		isCurrent := func(c change) bool { return c.id == id && !k.erased[c.seq] }
		isErased := k.erased[seq]
		if k.kind == totals { // its seq is a sum
			isErased = len(k.erased) > 0 && !slices.ContainsFunc(s.source.history, isCurrent)
		}
		if isErased || s.isRestoredAfterExpiry(k, r, seq) {
			s.t.Fatalf("a row that was erased or had expired is back in %s: %+v", k.kind, r)
		}
	}
}

// isRestoredAfterExpiry allows an old row of a key that has had later changes, which a repair may be about
// to deliver.
func (s *story) isRestoredAfterExpiry(k *sink, r placedRow, seq int) bool {
	hasLater := k.kind.isUpsert() && s.source.last[r.ID%100].seq > seq
	return k.removed[seq] && !hasLater
}
