package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"testing"

	"forebay/internal/record"
)

func FuzzDecode(f *testing.F) {
	for _, l := range []*log{withHistory(f), withLetters(f), withFingerprints(f)} {
		for _, e := range l.entries {
			if len(e) < 4096 {
				f.Add(e)
			}
		}
	}
	f.Fuzz(func(t *testing.T, entry []byte) {
		Describe(entry)
		e, err := Decode(entry)
		if err != nil {
			return
		}
		if _, ok := e.(record.Summary); ok {
			return
		}
		again, err := Decode(Encode(e))
		if r, ok := e.(Refuse); ok {
			for i := range r.Refusals { // reasons are clipped when they are written
				r.Refusals[i].Reason = clip(r.Refusals[i].Reason)
			}
		}
		if err != nil || !reflect.DeepEqual(again, e) {
			t.Fatalf("%#v became %#v, %v", e, again, err)
		}
	})
}

// FuzzUnmarshal appends a valid checksum to its input, so that the input reaches the decoder.
func FuzzUnmarshal(f *testing.F) {
	skipped := fullLog(f)
	skipped.ok(Skip{Term: 1, Seq: 12, At: at0})
	skipped.cut()
	posted := postedLog(f)
	posted.ok(posted.post("web", 5, nil, 1, 2))
	for _, l := range []*log{newLog(f), fullLog(f), skipped, posted, withHistory(f), withLetters(f), withFingerprints(f), {s: New()}} {
		b := l.s.Marshal(nil)
		f.Add(b[:len(b)-4])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		data := binary.LittleEndian.AppendUint32(body, castagnoli(body))
		s, err := Unmarshal(data)
		if err != nil {
			return
		}
		if !bytes.Equal(s.Marshal(nil), data) {
			t.Fatal("the snapshot changed")
		}
		// The decoded state must be usable: no entry and no view may panic.
		goOn(t, s, entriesFor(s))
	})
}

// entriesFor uses a state's views to build entries that the state may accept.
func entriesFor(s *State) [][]byte {
	var out [][]byte
	add := func(e any) { out = append(out, Encode(e)) }
	term, seq := s.Term(), s.LastSeq()
	for _, p := range s.Positions() {
		add(Advance{Advance: record.Advance{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, Base: p.Next, Next: p.Next + 1, Reason: record.AdvanceSkipped}})
		add(Epochs{Epochs: []record.Epoch{{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, Epoch: 9, From: p.Next + 1}}})
		add(Rewind{Rewind: record.Rewind{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, Base: p.Next + 1, Next: p.Next / 2}})
	}
	if e, _ := s.NextRedrive(s.ParkedIDs(""), at0); len(e.Letters) > 0 {
		add(e)
	}
	add(ClockBack{Term: term, From: s.Latest(), At: s.Latest() / 2})
	add(Cut{Term: term, Seq: seq + 1, At: at0})
	for _, k := range s.Sinks() {
		add(Refuse{Sink: k.Name, Term: term, Seq: k.Cursor, Drop: true, Refusals: []RefusedRecord{refusal(5)}})
		add(Done{Term: term, Done: record.Done{Sink: k.Name, Seq: k.Cursor}, Keeps: true})
		add(SinkBack{Name: k.Name, Term: term, Cursor: s.After(k.Cursor), To: k.Cursor})
		add(ForcedCut{Term: term, Seq: s.LastSeq() + 1})
		add(Backfill{Sink: k.Name, Term: term, Cursor: k.Cursor, Next: k.Cursor, Detached: true, Progress: "p"})
		add(Backfill{Sink: k.Name, Term: term, Cursor: k.Cursor, Next: s.LastSeq() + 1, Joined: s.LastSeq() + 1, Progress: "p"})
		add(Readmit{Sink: k.Name, Term: term, Seq: k.Cursor, Records: []record.RecordID{refusal(5).RecordID}})
		add(Done{Term: term, Done: record.Done{Sink: k.Name, Seq: k.Cursor}})
		add(Run{Sink: k.Name, Term: term, First: k.Cursor + 1, Last: k.Cursor + 2})
		add(SinkPlace{Name: k.Name, From: k.Destination, To: "there", Generation: k.Generation + 1})
	}
	for _, r := range s.Parked() {
		add(Copy{ID: r.ID, Part: 0, Parts: 1, Data: []byte{1}})
		add(Discard{IDs: []uint64{r.ID}})
	}
	add(Release{Term: term, Seq: seq, At: at0})
	add(Void{Term: term, Seq: seq + 2, At: at0})
	add(Skip{Term: term, Seq: seq + 9, At: at0})
	add(Done{Term: term, Done: record.Done{Sink: "files", Seq: seq + 1}})
	add(Begin{Term: term + 1, Node: "n"})
	for _, name := range s.Topics() {
		id, _ := s.TopicID(name)
		add(TopicChange{TopicChange: record.TopicChange{Topic: name, Old: id, New: record.TopicID{0xff, 1}}})
	}
	return out
}

// goOn applies entries to a state, and calls its views after each. It then checks that the state
// can be restored from a snapshot.
func goOn(t *testing.T, s *State, entries [][]byte) {
	t.Helper()
	for _, e := range entries {
		index := s.AppliedIndex() + 1
		if index == 0 {
			return
		}
		out := s.Apply(index, e)
		if _, ok := errors.AsType[*FatalError](out.Err); ok {
			if s.AppliedIndex() == index {
				t.Fatal("an entry that cannot be read was applied")
			}
			continue
		}
		s.Floor()
		s.Batches(0, 3)
		s.Layout(s.LastSeq())
		s.Parked()
		s.Gaps()
		s.RewoundAfter(0, maxHistory)
	}
	again, err := Unmarshal(s.Marshal(nil))
	if err != nil {
		t.Fatalf("the state cannot be restored: %v", err)
	}
	if !bytes.Equal(again.Marshal(nil), s.Marshal(nil)) {
		t.Fatal("the restored state differs")
	}
}

// FuzzApply treats its input as a log. Each entry has a length prefix of two bytes.
func FuzzApply(f *testing.F) {
	base := fullLog(f)
	snapshot := base.s.Marshal(nil)
	pack := func(entries ...[]byte) (out []byte) {
		for _, e := range entries {
			out = append(binary.BigEndian.AppendUint16(out, uint16(len(e))), e...)
		}
		return out
	}
	f.Add(pack(entriesFor(base.s)...))
	later, history := withHistory(f), []byte(nil)
	for i := base.index + 1; i <= later.index; i++ {
		history = append(history, pack(later.entries[i])...)
	}
	f.Add(history)
	f.Add(pack(fingerprinted(f, 10, from("t", 0, 113, 2)), small(f, from("t", 0, 115, 1))))
	posted := postedLog(f)
	first := posted.entries[posted.ok(posted.post("web", 5, nil, 1, 2))]
	f.Add(pack(posted.entries[posted.index-1], first, posted.post("web", 9, nil, 2), posted.post("web", 2000, nil, 2)))
	f.Add(pack(small(f, from("t", 0, 113, 2)), small(f, from("t", 0, 115, 1), from("u", 0, 1, 1).of(idB)), small(f, from("u", 0, 1, 1).of(idB)), Encode(Cut{Term: 1, Seq: 3, At: at0})))
	for _, e := range base.entries {
		if len(e) < 4096 {
			f.Add(pack(e))
		}
	}
	f.Fuzz(func(t *testing.T, log []byte) {
		s, err := Unmarshal(snapshot)
		if err != nil {
			t.Fatal(err)
		}
		var entries [][]byte
		for len(log) >= 2 {
			n := min(int(binary.BigEndian.Uint16(log)), len(log)-2)
			entries = append(entries, log[2:2+n])
			log = log[2+n:]
		}
		goOn(t, s, entries)
	})
}
