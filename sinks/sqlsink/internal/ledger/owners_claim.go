package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// OwnedTables caches, for one opening, which tables the gateway owns. The cache saves a query for
// each table in each batch. It cannot become stale, because a table changes its owner only after
// this lane has released it.
type OwnedTables struct {
	lane *Lane
	// changing is a semaphore that is held while a claim or a release is in progress.
	changing chan struct{}

	mu sync.Mutex
	// topics maps the lowercase name of each table that the lane may write to its
	// [tableNote.Topic].
	topics map[string]string
	// released has the topics that the lane has released in the database.
	released map[string]bool
	// checked is when the lane last looked for topics to release.
	checked time.Time
}

// Lacks reports whether a table must be claimed before it is used. It returns false if o is nil.
func (o *OwnedTables) Lacks(table string) bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	_, owned := o.topics[sqlmodel.LowerASCII(table)]
	return !owned
}

func (o *OwnedTables) add(notes []tableNote) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, note := range notes {
		o.topics[sqlmodel.LowerASCII(note.Table)] = note.Topic
		delete(o.released, note.Topic)
	}
}

// change runs op while no other claim or release of this opening is in progress.
func (o *OwnedTables) change(ctx context.Context, op func() error) error {
	select {
	case o.changing <- struct{}{}:
		defer func() { <-o.changing }()
		return op()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// claimsTables reports whether the sink records an owner for each of its tables.
func (c *Claim) claimsTables() bool {
	return c.layout.Pattern != nil && c.fixed == "" && c.layout.Target.TopicPattern() != ""
}

// noteOpening records that the lane claims its tables in this term. If the lane's previous opening
// left no such note, noteOpening also records the topics whose tables the lane may have written
// without a claim. It must be called before raiseTerm, which overwrites the previous term.
func (c *Claim) noteOpening(ctx context.Context, tx sqlmodel.Querier) error {
	if !c.claimsTables() || c.id.Topics == nil {
		return nil
	}
	opened, err := c.Notes().readOpenings(ctx, tx, c.ownShare())
	if err != nil {
		return err
	}
	noted, wasNoted := opened.terms[uint64(c.id.Lane)]
	lane, err := c.readLane(ctx, tx, unlocked)
	if err != nil && !errors.Is(err, errNoRow) {
		return err
	}
	hasUnnotedOpening := err == nil && (!wasNoted || noted != lane.term)
	if hasUnnotedOpening {
		if err := c.noteEarlierTopics(ctx, tx); err != nil {
			return err
		}
	}
	return c.Notes().putOpening(ctx, tx, c.id.Topics.Lanes)
}

func (c *Claim) noteEarlierTopics(ctx context.Context, tx sqlmodel.Querier) error {
	// An older version cannot open a pattern that two gateways share. So if another gateway has a
	// share, the opening that left no note was an adoption.
	if _, theirs, err := c.store.readShares(ctx, tx, c.id.Gateway); len(theirs) > 0 || err != nil {
		return err
	}
	notes, err := c.Notes().earlierTopics(ctx, tx, c.ownShare(), "")
	if err != nil {
		return err
	}
	current, former := c.id.Topics.List()
	for _, topic := range slices.Concat(current, former) {
		if slices.ContainsFunc(notes, func(n storedNote[topicNote]) bool { return n.content.Topic == topic }) {
			continue
		}
		if err := c.Notes().putEarlierTopic(ctx, tx, topic); err != nil {
			return err
		}
	}
	return nil
}

// readOwnedTables reads the tables that the lane may write without claiming them again. It returns
// nil for a sink that claims no tables. The transaction must have locked the lane's row, so that no
// earlier leader can still release a topic.
func (c *Claim) readOwnedTables(ctx context.Context, tx sqlmodel.Tx) (*OwnedTables, error) {
	if !c.claimsTables() {
		return nil, nil //nolint:nilnil // see ClaimResult.Owned
	}
	owned := &OwnedTables{lane: c.Lane, changing: make(chan struct{}, 1), topics: map[string]string{}, released: map[string]bool{}}
	releases, err := c.Notes().releases(ctx, tx, c.ownShare(), "")
	if err != nil {
		return nil, err
	}
	unusable := map[string]bool{}
	for _, n := range releases {
		ofThisLog := c.id.Topics != nil && n.content.Lanes == c.id.Topics.Lanes
		switch ofThisLane := n.lane == uint64(c.id.Lane); {
		case ofThisLane && ofThisLog:
			owned.released[n.content.Topic] = true
			unusable[n.content.Topic] = true
		case !ofThisLog:
			unusable[n.content.Topic] = true
		}
	}
	owners, err := c.store.readTableOwners(ctx, tx, c.id.Gateway)
	if err != nil {
		return nil, err
	}
	notes, err := c.Notes().readTableNotes(ctx, tx, "")
	owned.add(slices.DeleteFunc(notes, func(n tableNote) bool {
		isOwn := n.gateway == c.id.Gateway && n.Key == c.key
		needsClaim := unusable[n.Topic] || len(n.Pending) > 0
		return !isOwn || needsClaim || owners.foreignFixedOwner(n.Table) != nil
	}))
	return owned, err
}

// lockOwners excludes all other changes to the owners of tables until the transaction ends.
func lockOwners(ctx context.Context, tx sqlmodel.Tx) error {
	if server, ok := tx.(sqlmodel.ServerTx); ok {
		return server.Lock(ctx, "owners of tables", false)
	}
	return nil // a file has only one writer
}

// OwnerCommit changes the owners of tables in an open transaction, and commits that transaction.
type OwnerCommit func(ctx context.Context, tx sqlmodel.Tx, known Progress) error

// Claim makes the gateway the owner of the given tables, either all of them or none. topics maps
// each table to its topic. transact must begin a transaction and pass it to commit.
func (o *OwnedTables) Claim(ctx context.Context, topics map[string]string, transact func(commit OwnerCommit) error) error {
	return o.change(ctx, func() error {
		var notes []tableNote
		err := transact(func(ctx context.Context, tx sqlmodel.Tx, known Progress) (err error) {
			notes, err = o.lane.commitClaims(ctx, tx, known, topics)
			return err
		})
		if err == nil {
			o.add(notes)
		}
		return err
	})
}

func (lg *Lane) commitClaims(ctx context.Context, tx sqlmodel.Tx, known Progress, topics map[string]string) (notes []tableNote, err error) {
	if _, err := lg.checkLane(ctx, tx, known, locked); err != nil {
		return nil, err
	}
	if err := lockOwners(ctx, tx); err != nil {
		return nil, err
	}
	tables := slices.Sorted(maps.Keys(topics))
	if server, ok := tx.(sqlmodel.ServerTx); ok {
		for _, table := range tables { // a single-table sink takes the same lock for its claim
			if err := server.Lock(ctx, "claim "+table, false); err != nil {
				return nil, err
			}
		}
	}
	owners, err := lg.store.readTableOwners(ctx, tx, lg.id.Gateway)
	if err != nil {
		return nil, err
	}
	// The loop continues after a request to reopen, so that the log adopts all topics in one attempt.
	var reopen error
	for _, table := range tables {
		note, err := lg.claimTable(ctx, owners, table, topics[table])
		switch {
		case asksToReopen(err):
			reopen = err
		case err != nil:
			return nil, err
		}
		notes = append(notes, note)
	}
	if reopen != nil {
		return nil, reopen
	}
	return notes, CommitFlushed(ctx, tx)
}

// claimTable writes the table's note, and withdraws the lane's release of the topic.
func (lg *Lane) claimTable(ctx context.Context, owners *tableOwners, table, topic string) (tableNote, error) {
	note := tableNote{Table: table, Topic: sqlmodel.LowerASCII(topic), Key: lg.key}
	tx := owners.tx
	owner, err := owners.ownerOfTable(ctx, table, topic)
	switch {
	case owners.isForeign(owner):
		if note.Pending, err = owners.handoverEnds(ctx, owner, table, topic); err == nil {
			// A rewind must know that this log cannot restore all rows of the sink's tables.
			err = lg.Notes().putFound(ctx, tx, foundUnrestorableRows)
		}
	case owner != nil:
		// Other lanes rely on the topic that the note names, even if two topics share the table.
		note.Topic = owner.note.Topic
		note.Pending = owner.note.Pending
	}
	if err != nil {
		return note, err
	}
	if len(note.Pending) > 0 {
		handover := sinks.Handover{Topic: note.Topic, Ends: note.Pending, Begins: owners.isForeign(owner)}
		if note.Pending, err = lg.continueTopic(ctx, handover); err != nil && !asksToReopen(err) {
			err = fmt.Errorf("cannot take over table %q from another gateway: %w. %s", table, err, owners.adviceToForce(owner))
		}
		if err != nil {
			return note, err
		}
	}
	if err := lg.Notes().deleteRelease(ctx, tx, note.Topic); err != nil {
		return note, err
	}
	return note, lg.Notes().putTable(ctx, tx, note)
}

func (lg *Lane) continueTopic(ctx context.Context, h sinks.Handover) (left sinks.TopicEnds, err error) {
	if lg.id.Topics == nil {
		return nil, errors.New("only a running gateway can continue where the other gateway stopped")
	}
	return lg.id.Topics.Continue(ctx, h)
}

// asksToReopen reports whether err was marked by [sinks.Reopen].
func asksToReopen(err error) bool {
	var marked interface{ Reopens() bool }
	return errors.As(err, &marked) && marked.Reopens()
}
