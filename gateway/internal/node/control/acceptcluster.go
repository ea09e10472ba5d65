package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

var acceptCluster = forward.New("acceptCluster", intakeLane.acceptCluster)

// acceptance is the answer of one receiver in one lane. A receiver that has the cluster already
// gives none.
type acceptance struct {
	Lane     uint32 `json:"lane"`
	Receiver string `json:"receiver"`
	// Error says why the receiver did not accept, and is "" if it did.
	Error string `json:"error,omitempty"`
	// Waits says that the receiver has asked for this cluster.
	Waits bool `json:"waits,omitempty"`
}

// AcceptCluster lets all lanes go on with a Kafka cluster other than the one that the log's
// records came from. It may be repeated.
func (ops *Intake) AcceptCluster(ctx context.Context, id string) error {
	answers, err := lanes.OnAll(ctx, ops.router(), acceptCluster, id)
	switch {
	case err != nil && len(answers) > 0:
		return fmt.Errorf("lane %d and all later lanes did not accept Kafka cluster %s: %w", len(answers), id, err)
	case err != nil:
		return err
	}
	return judgeAcceptances(id, slices.Concat(answers...), len(ops.InForce.File().KafkaSources()) == 1)
}

// judgeAcceptances succeeds if some receiver has accepted, and no affected receiver has failed. A
// receiver is affected if it is the only one, or if it has accepted or waits in any lane. So an
// unrelated receiver may be down.
func judgeAcceptances(id string, answers []acceptance, onlyOne bool) error {
	meant, accepted := make(map[string]bool), false
	for _, a := range answers {
		accepted = accepted || a.Error == ""
		meant[a.Receiver] = meant[a.Receiver] || onlyOne || a.Waits || a.Error == ""
	}
	var failed []string
	for _, a := range answers {
		if a.Error != "" && meant[a.Receiver] {
			failed = append(failed, fmt.Sprintf("lane %d, receiver %s: %s", a.Lane, a.Receiver, a.Error))
		}
	}
	switch {
	case len(failed) > 0 && accepted:
		return forward.Refuse(api.ErrConflict, "the Kafka cluster %s was only partially accepted; it was not accepted by %s. Fix the cause and repeat the command",
			id, strings.Join(failed, "; "))
	case len(failed) > 0:
		return forward.Refuse(api.ErrConflict, "the Kafka cluster %s was not accepted by %s", id, strings.Join(failed, "; "))
	case accepted:
		return nil
	case !onlyOne:
		return forward.Refuse(api.ErrConflict, "no receiver is waiting for Kafka cluster %s to be accepted, or the cluster's brokers are unreachable; run `forebay status` to find out which", id)
	}
	return forward.Refuse(api.ErrConflict, "%w; there is nothing to accept", receiver.ErrNoOtherCluster)
}

func (local intakeLane) acceptCluster(ctx context.Context, id string) ([]acceptance, error) {
	_, lead, err := local.Leading()
	if err != nil {
		return nil, err
	}
	var answers []acceptance
	for _, s := range lead.Intake.Sources {
		again, err := s.Log.AcceptAgain(ctx, id)
		if !again {
			err = s.AcceptCluster(ctx, id)
		}
		a := acceptance{Lane: local.Number, Receiver: s.Name}
		switch {
		case err == nil:
			local.ops.Logger.Warn("a different Kafka cluster was accepted by an operator", "cluster", id, "receiver", s.Name)
		case errors.Is(err, record.ErrLeadLost):
			return nil, err
		case errors.Is(err, receiver.ErrNoOtherCluster) && s.Log.Cluster(s.Prefix()) == id:
			continue
		default:
			a.Error, a.Waits = err.Error(), again || s.WaitsForCluster(id)
		}
		answers = append(answers, a)
	}
	return answers, nil
}
