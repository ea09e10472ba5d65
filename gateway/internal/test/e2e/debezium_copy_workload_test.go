package e2e_test

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// workloadKeys is small, so that keys and unique values are reused while older events are in flight.
	workloadKeys = 50
	workloadPace = 20 * time.Millisecond
)

// copyWorkload changes the source database from one goroutine, so its seed determines the
// transactions. Many of them violate a constraint and are rolled back.
type copyWorkload struct {
	t      *testing.T
	db     *sql.DB
	random *rand.Rand
	// stop waits for the current transaction. The fields below are stable only afterwards.
	stop      func()
	templates []*workloadTemplate
	count     int
}

type workloadTemplate struct {
	text       string
	hasChanged bool
	lastErr    error
}

func newCopyWorkload(t *testing.T, e *copyEngine, random *rand.Rand) *copyWorkload {
	w := &copyWorkload{t: t, db: e.open(sourceDatabase), random: random, stop: func() {}}
	for line := range strings.Lines(copySQL(t, "workload", e.name+"_workload")) {
		if !strings.HasPrefix(line, "--") {
			w.templates = append(w.templates, &workloadTemplate{text: strings.TrimSpace(line)})
		}
	}
	t.Cleanup(func() { w.stop() })
	return w
}

func (w *copyWorkload) start() {
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	w.stop = func() { cancel(); <-done }
	go func() {
		defer close(done)
		tick := time.NewTicker(workloadPace)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				w.step()
			case <-ctx.Done():
				return
			}
		}
	}()
}

// step runs each template once in a pass, and shuffles them between passes.
func (w *copyWorkload) step() {
	at := w.count % len(w.templates)
	if at == 0 {
		w.random.Shuffle(len(w.templates), func(i, j int) { w.templates[i], w.templates[j] = w.templates[j], w.templates[i] })
	}
	w.count++
	key := func() string { return fmt.Sprint(1 + w.random.IntN(workloadKeys)) }
	template := w.templates[at]
	changed, err := w.transact(strings.NewReplacer(":a", key(), ":b", key(), ":n", fmt.Sprint(w.count)).Replace(template.text))
	template.hasChanged = template.hasChanged || (changed && err == nil)
	template.lastErr = err
}

func (w *copyWorkload) transact(statements string) (changed bool, err error) {
	ctx := w.t.Context()
	tx, err := w.db.BeginTx(ctx, nil)
	if err != nil {
		return false, err
	}
	defer func() { _ = tx.Rollback() }()
	for statement := range strings.SplitSeq(statements, "; ") {
		result, err := tx.ExecContext(ctx, statement)
		if err != nil {
			return false, err
		}
		rows, _ := result.RowsAffected()
		changed = changed || rows > 0
	}
	if _, err := tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO journal (step) VALUES (%d)", w.count)); err != nil {
		return false, err
	}
	return changed, tx.Commit()
}

// completeCoverage continues the stopped workload until each template has changed a row, because the
// ignored errors could otherwise hide a template that never works.
func (w *copyWorkload) completeCoverage() {
	w.t.Helper()
	limit := w.count + 200*len(w.templates)
	for _, template := range slices.Clone(w.templates) {
		for !template.hasChanged {
			if w.count > limit {
				w.t.Fatalf("this transaction has never changed a row: %s\nlast error: %v", template.text, template.lastErr)
			}
			w.step()
		}
	}
}
