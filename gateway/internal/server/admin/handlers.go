package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"

	"forebay/internal/api"
	"forebay/internal/record"
)

func serveHealthy(*http.Request) (any, error) { return api.Health{Status: "healthy"}, nil }

func serveReady(node Reporter, g *guard) http.HandlerFunc {
	cache := &problemCache{node: node}
	return func(w http.ResponseWriter, r *http.Request) {
		reasons := node.Ready()
		status, body := http.StatusOK, api.Readiness{Ready: len(reasons) == 0, Reasons: []string{}, Problems: []api.Finding{}}
		if !body.Ready {
			status = http.StatusServiceUnavailable
		}
		if _, why := g.readDenial(r); why == "" {
			body.Reasons, body.Problems = append(body.Reasons, reasons...), cache.problems(reasons)
		} else if !body.Ready {
			body.Reasons = []string{"the reasons are hidden: " + why}
		}
		answer(w, status, body)
	}
}

// serveStatus reports all lanes as their leaders know them. With ?view=node it reports what this
// node knows by itself.
func serveStatus(node Reporter) endpoint {
	return func(r *http.Request) (any, error) {
		switch r.URL.Query().Get("view") {
		case "":
			return FullStatus(r.Context(), node), nil
		case "node":
			return ownStatus(node), nil
		}
		return nil, invalid(`"view" must be "node" or omitted`)
	}
}

func serveConfig(node Reporter) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/toml")
		_, _ = w.Write([]byte(node.Config()))
	}
}

func serveBatches(node Reporter) endpoint {
	return func(r *http.Request) (any, error) {
		query := r.URL.Query()
		number := func(name string, bits int, missing uint64) (uint64, error) {
			if !query.Has(name) {
				return missing, nil
			}
			n, err := strconv.ParseUint(query.Get(name), 10, bits)
			if err != nil {
				return 0, invalid(name + " must be a non-negative integer")
			}
			return n, nil
		}
		lane, err1 := number("lane", 32, 0)
		before, err2 := number("before", 64, 0)
		limit, err3 := number("limit", 31, 50)
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, err
		}
		return node.Batches(uint32(lane), before, int(min(max(limit, 1), 1000)))
	}
}

func servePause(sinks SinkControl) endpoint {
	return func(r *http.Request) (any, error) {
		return struct{}{}, sinks.PauseSink(r.Context(), r.PathValue("name"), true)
	}
}

// serveResume reads its body by itself, because the body may be empty or have unknown fields.
func serveResume(sinks SinkControl) endpoint {
	rewinder, rewinds := sinks.(Rewinder)
	return func(r *http.Request) (any, error) {
		var body struct {
			api.SinkResumption
			// Other routes have this field. This route has always ignored it, whatever its type.
			DryRun json.RawMessage `json:"dryRun"`
		}
		text, err := io.ReadAll(r.Body)
		if err == nil && len(bytes.TrimSpace(text)) > 0 {
			err = json.Unmarshal(text, &body)
		}
		var report api.SinkResumed
		switch {
		case err != nil:
			return nil, invalid("cannot parse the request body: " + err.Error())
		case rewinds:
			report, err = rewinder.ResumeSink(r.Context(), r.PathValue("name"), body.SinkResumption)
		case body.AcceptMissing:
			err = sinks.AcceptMissing(r.Context(), r.PathValue("name"))
		default:
			err = sinks.PauseSink(r.Context(), r.PathValue("name"), false)
		}
		if string(body.DryRun) == "true" {
			report.Warnings = append(report.Warnings, `The sink was resumed, because this route ignores "dryRun". For a dry run, add /preview to the path.`)
		}
		return report, err
	}
}

func serveRemoveSink(sinks SinkControl) endpoint {
	return withBody(func(r *http.Request, body api.SinkRemoval) (any, error) {
		from, err := record.ParseBatchID(body.GivesUpFrom)
		if err != nil {
			return nil, invalid(err.Error())
		}
		return struct{}{}, sinks.RemoveSink(r.Context(), r.PathValue("name"), from, body.AcceptRepeats)
	})
}

func serveParkedRecord(parked ParkedStore) endpoint {
	return func(r *http.Request) (any, error) {
		lane, err1 := strconv.ParseUint(r.PathValue("lane"), 10, 32)
		id, err2 := strconv.ParseUint(r.PathValue("id"), 10, 64)
		if err1 != nil || err2 != nil {
			return nil, invalid("expected a path of the form /api/v1/parked/<lane>/<id>")
		}
		decode, err := asksToDecode(r)
		if err != nil {
			return nil, err
		}
		found, err := parked.ParkedRecord(r.Context(), uint32(lane), id)
		shown := api.ShowRecord(found)
		if node, decodes := parked.(RecordNode); err == nil && decode && decodes {
			shown.Decoded = node.Records().Decode(r.Context(), &found)
		}
		return shown, err
	}
}

func serveSkip(intake IntakeControl) endpoint {
	return withBody(func(r *http.Request, body api.Skip) (any, error) {
		if body.Topic == "" || body.Partition == nil {
			return nil, invalid(`"topic" and "partition" are required to identify the gap to skip`)
		}
		return intake.SkipGap(r.Context(), body.Topic, *body.Partition, body.DryRun)
	})
}

func serveAcceptCluster(intake IntakeControl) endpoint {
	return withBody(func(r *http.Request, body api.AcceptCluster) (any, error) {
		if body.Cluster == "" {
			return nil, invalid(`"cluster" is required: specify the ID of the Kafka cluster to accept`)
		}
		return struct{}{}, intake.AcceptCluster(r.Context(), body.Cluster)
	})
}

func serveCluster(cluster ClusterReporter) endpoint {
	return func(r *http.Request) (any, error) { return cluster.Cluster(r.Context()) }
}

func serveAdd(members Membership) endpoint {
	return withBody(func(r *http.Request, body api.MemberAddition) (any, error) {
		if body.Node == "" || body.Address == "" {
			return nil, invalid(`"node" and "address" are required: specify the node to add and its address`)
		}
		return members.AddMember(r.Context(), body.Node, body.Address)
	})
}

func serveRemoveMember(members Membership) endpoint {
	return withBody(func(r *http.Request, body api.MemberName) (any, error) {
		if body.Node == "" {
			return nil, invalid(`"node" is required: specify the node to remove`)
		}
		return members.RemoveMember(r.Context(), body.Node)
	})
}

func serveReplace(members Membership) endpoint {
	return withBody(func(r *http.Request, body api.MemberReplacement) (any, error) {
		if body.Old == "" || body.Node == "" || body.Address == "" {
			return nil, invalid(`"old", "node" and "address" are required: specify the old node, the new node and the new node's address`)
		}
		return members.ReplaceMember(r.Context(), body.Old, body.Node, body.Address)
	})
}

func serveTransfer(leads Leadership) endpoint {
	return withBody(func(r *http.Request, body api.LeadTransfer) (any, error) {
		if body.Lane == nil {
			return nil, invalid(`"lane" is required`)
		}
		return leads.TransferLead(r.Context(), *body.Lane, body.To)
	})
}

func serveStepDown(leads Leadership) endpoint {
	return withBody(func(r *http.Request, body api.MemberName) (any, error) {
		if body.Node == "" {
			return nil, invalid(`"node" is required: specify the node that should step down`)
		}
		return leads.StepDown(r.Context(), body.Node)
	})
}
