package reload

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
)

// Order is an operator's request for a reload.
type Order struct {
	Who    string `json:"who"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// decide begins a change, and returns the current agreement. Call done after writing the next
// agreement, or after giving up.
func (m *Manager) decide(ctx context.Context) (a agreement, done func(), err error) {
	select {
	case m.deciding <- struct{}{}:
	case <-ctx.Done():
		return a, nil, forward.Refuse(api.ErrNotLeader, "another configuration change is still in progress; try again")
	}
	done = func() { <-m.deciding }
	stored, err := m.first()
	if err != nil {
		done()
		return a, nil, err
	}
	// After a recovery from one disk, another lane may have a newer agreement than lane 0.
	a = m.sync()
	a.History = stored.History
	return a, done, nil
}

// first reads lane 0's value.
func (m *Manager) first() (agreement, error) {
	stored := m.Log.Stored()
	if len(stored) == 0 {
		return agreement{}, nil
	}
	return parse(stored[0])
}

// record writes the next agreement, and follows it. The write goes on if the operator hangs up.
func (m *Manager) record(ctx context.Context, a agreement) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	if err := m.Log.Store(ctx, 0, a.encode()); err != nil {
		return fmt.Errorf("failed to record the change (check `forebay config history` to see whether it was applied anyway): %w", err)
	}
	m.sync()
	return nil
}

// Reload makes all nodes take their files. It runs on the leader of lane 0.
func (m *Manager) Reload(ctx context.Context, o Order) (api.Reloaded, error) {
	agreed, done, err := m.decide(ctx)
	if err != nil {
		return api.Reloaded{}, err
	}
	defer done()
	q := request{Format: format, Step: stepRead, Attempt: rand.Text(), Agreed: agreed.head()}
	members := m.Log.Members()
	answers, away := m.askAll(ctx, members, q, readTimeout)
	if err := judge(answers, away); err != nil {
		return api.Reloaded{}, m.refused(o, err)
	}
	result := summarize(answers, away)
	result.Revision, result.DryRun, result.Limits = agreed.Reload, o.DryRun, m.withFileRates(inForce(agreed.Limits, time.Now()))
	known := agreed.Fingerprint == result.Fingerprint || agreed.Reload == 0
	if o.DryRun && len(result.Changes) > 0 {
		plan, warnings := m.Node.Plan(ctx, result.Changes)
		result.Plan, result.Warnings = plan, append(result.Warnings, warnings...)
	}
	if o.DryRun || (len(result.Changes) == 0 && known && slices.Equal(away, agreed.Away)) {
		return result, nil
	}
	present := slices.DeleteFunc(members, func(node string) bool { return slices.Contains(away, node) })
	q.Step = stepTry
	tried, silent := m.askAll(ctx, present, q, tryTimeout)
	if len(silent) > 0 {
		return api.Reloaded{}, m.refused(o, forward.Refuse(api.ErrNotLeader, "nothing was changed: %s stopped responding; try again", strings.Join(silent, ", ")))
	}
	if err := refusals(tried); err != nil {
		return api.Reloaded{}, m.refused(o, err)
	}
	next := agreed.next(api.ConfigEvent{
		Kind: api.EventReload, At: time.Now().UTC(), Who: o.Who, Fingerprint: result.Fingerprint, Changes: result.Changes, Away: away,
	})
	next.Reload, next.Attempt, next.Fingerprint, next.Away = next.Revision, q.Attempt, result.Fingerprint, away
	if err := m.record(ctx, next); err != nil {
		return api.Reloaded{}, err
	}
	q.Step, q.Agreed = stepTake, next.head()
	result.Revision, result.Recorded, result.NotInForce = next.Reload, true, notInForce(m.askAll(ctx, present, q, takeTimeout))
	return result, nil
}

func (m *Manager) refused(o Order, err error) error {
	m.Logger.Warn("configuration reload rejected", "who", o.Who, "reason", err)
	return err
}

// askAll runs a step on some nodes at once. It returns the answers, and the nodes that gave none.
func (m *Manager) askAll(ctx context.Context, nodes []string, q request, limit time.Duration) (answers []answer, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	text, _ := json.Marshal(q) // see agreement.encode
	all := make([]answer, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			if node == m.Self {
				all[i] = m.answer(ctx, q)
			} else if said, err := m.Peers.Ask(ctx, node, text); err != nil || json.Unmarshal(said, &all[i]) != nil {
				m.Logger.Debug("a node did not respond to a reload step", "peer", node, "step", q.Step, "error", err)
				all[i] = answer{}
			}
		})
	}
	asking.Wait()
	for i, a := range all {
		if a.Node == nodes[i] {
			answers = append(answers, a)
		} else {
			silent = append(silent, nodes[i])
		}
	}
	return answers, silent
}

// judge decides on the answers to the first step.
func judge(answers []answer, away []string) error {
	if err := refusals(answers); err != nil {
		return err
	}
	if len(away) >= len(answers) {
		return forward.Refuse(api.ErrNotLeader, "nothing was changed: a reload requires more than half of the nodes, but %s did not respond", strings.Join(away, ", "))
	}
	for _, a := range answers[1:] {
		if a.Fingerprint != answers[0].Fingerprint {
			return forward.Refuse(api.ErrConflict, "nothing was changed: the nodes' configuration files differ: %s. Make the same change on every node, then reload again", differences(answers[0], a))
		}
	}
	return nil
}

// refusals joins the refusals of the nodes. Nodes with the same reason are named together.
func refusals(answers []answer) error {
	var reasons []string
	nodes := map[string][]string{}
	for _, a := range answers {
		if a.Refusal == "" {
			continue
		}
		if nodes[a.Refusal] == nil {
			reasons = append(reasons, a.Refusal)
		}
		nodes[a.Refusal] = append(nodes[a.Refusal], a.Node)
	}
	if len(reasons) == 0 {
		return nil
	}
	for i, reason := range reasons {
		reasons[i] = "on " + strings.Join(nodes[reason], ", ") + ": " + reason
	}
	return forward.Refuse(api.ErrConflict, "nothing was changed: %s", strings.Join(reasons, "; "))
}

// summarize joins the changes of all nodes. A change names its nodes unless all have it.
func summarize(answers []answer, away []string) api.Reloaded {
	r := api.Reloaded{Fingerprint: answers[0].Fingerprint, Away: away, Changes: []api.KeyChange{}, Warnings: warnings(answers)}
	for _, a := range answers {
		r.Nodes = append(r.Nodes, api.NodeFile{Node: a.Node, File: a.File})
		for _, c := range a.Changes {
			at := slices.IndexFunc(r.Changes, func(o api.KeyChange) bool { return o.Key == c.Key && o.Old == c.Old && o.New == c.New })
			if at < 0 {
				at, r.Changes = len(r.Changes), append(r.Changes, c)
			}
			r.Changes[at].Nodes = append(r.Changes[at].Nodes, a.Node)
		}
	}
	for i, c := range r.Changes {
		if len(c.Nodes) == len(answers) {
			r.Changes[i].Nodes = nil
		}
	}
	slices.SortStableFunc(r.Changes, func(a, b api.KeyChange) int { return strings.Compare(a.Key, b.Key) })
	return r
}

// warnings lists each warning once. It names the nodes, unless all have it.
func warnings(answers []answer) (all []string) {
	nodes := map[string][]string{}
	for _, a := range answers {
		for _, text := range a.Warnings {
			if nodes[text] == nil {
				all = append(all, text)
			}
			nodes[text] = append(nodes[text], a.Node)
		}
	}
	for i, text := range all {
		if len(nodes[text]) < len(answers) {
			all[i] = "on " + strings.Join(nodes[text], ", ") + ": " + text
		}
	}
	return all
}

// notInForce lists what the last step has left open.
func notInForce(answers []answer, silent []string) (all []string) {
	for _, a := range answers {
		if a.Refusal != "" {
			a.NotInForce = append(a.NotInForce, "the node restarted during the reload and is using its configuration file")
		}
		for _, text := range a.NotInForce {
			all = append(all, a.Node+": "+text)
		}
	}
	for _, node := range silent {
		all = append(all, node+": the node has not confirmed the change, and will apply it once the log has been replicated to it")
	}
	return all
}

// History lists the changes that this node's copy of lane 0 has, newest first.
func (m *Manager) History() ([]api.ConfigEvent, error) {
	a, err := m.first()
	return append([]api.ConfigEvent{}, a.History...), err
}
