package admin

import (
	"context"
	"net/http"
	"net/http/pprof"
	"slices"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"forebay/internal/api"
)

// Route is one address of the server. Its entry is also the source of openapi.json. After a
// change, run `go run ./gateway/internal/describe`.
type Route struct {
	// Pattern is that of [http.ServeMux], with a method.
	Pattern string
	Who     Access
	// Summary says in one sentence what the route does.
	Summary string
	// Query lists the parameters of the URL. Those of the path come from Pattern.
	Query []Parameter
	// Body is an example of the request's body, or nil if there is none.
	// Its type gives the schema.
	Body any
	// Needs names the fields that the body must have.
	Needs []string
	// Answer is a value of the type that a success has, or a [Media], or a [OneOf].
	Answer any
	Serve  http.Handler
	// nextToken, if not nil, returns one more token that may use the route.
	nextToken func(context.Context) string
}

// Access says who may use a route.
type Access int

// The zero value is the strictest, so a route is never open by omission.
const (
	// Operators pass the guard: they have node.token, or are on loopback if none is set.
	Operators Access = iota
	// Readers have either token. Without node.readToken, everybody is a reader.
	Readers
	// Anybody needs no token.
	Anybody
)

// Parameter is a parameter of a URL. Example is a valid value, and its type gives the schema.
type Parameter struct {
	Name    string
	Example any
	Meaning string
}

// Media is the content type of an answer that is not JSON.
type Media string

// OneOf lists the forms that an answer can have.
type OneOf []any

// routes lists every route of the server. A group of routes has a function, in its own file.
func routes(o Options, g *guard) []Route {
	return slices.Concat(
		readingRoutes(o, g),
		sinkRoutes(o.Node),
		rewindRoutes(o.Node),
		skipRoutes(o.Node),
		detachRoutes(o.Node),
		dismissRoutes(o.Node),
		deletionRoutes(o.Node),
		parkedRoutes(o.Node),
		intakeRoutes(o.Node),
		offsetRoutes(o.Node),
		drainRoutes(o.Node),
		clusterRoutes(o.Node),
		reloadRoutes(o.Node),
		profileRoutes(),
		pageRoutes(o.Node),
		recordRoutes(o.Node),
		supportRoutes(o.Node),
		openAPIRoutes(),
		o.Routes,
	)
}

func readingRoutes(o Options, g *guard) []Route {
	return []Route{{
		Pattern: "GET /-/healthy", Who: Anybody, Summary: "Responds with status 200 as long as the process is running.",
		Answer: api.Health{}, Serve: endpoint(serveHealthy),
	}, {
		Pattern: "GET /-/ready", Who: Anybody, Summary: "Responds with status 200 if the node is ready, and otherwise with status 503 and a body of the same form.",
		Answer: api.Readiness{}, Serve: serveReady(o.Node, g),
	}, {
		Pattern: "GET /metrics", Who: Readers, Summary: "Returns the metrics in Prometheus format.",
		Answer: Media("text/plain"), Serve: promhttp.HandlerFor(o.Metrics, promhttp.HandlerOpts{}),
	}, {
		Pattern: "GET /api/v1/status", Who: Readers, Summary: "Returns the current problems and the state of all lanes.",
		Query:  []Parameter{{"view", "node", `Set to "node" to return only this node's local view.`}},
		Answer: api.Status{}, Serve: serveStatus(o.Node),
	}, {
		Pattern: "GET /api/v1/batches", Who: Readers, Summary: "Lists the batches of one lane, newest first.",
		Query: []Parameter{
			{"lane", uint32(0), "The lane number. The default is 0."},
			{"limit", uint32(50), "The page size. The default is 50, and the maximum is 1,000."},
			{"before", uint64(100), `The "next" value of the previous page.`},
		},
		Answer: api.BatchPage{}, Serve: serveBatches(o.Node),
	}, {
		Pattern: "GET /api/v1/config", Who: Readers, Summary: "Returns the active configuration, with secrets redacted.",
		Answer: Media("application/toml"), Serve: serveConfig(o.Node),
	}}
}

// paging lists the parameters of a route that [serveList] serves.
func paging() []Parameter {
	return []Parameter{
		{"lane", uint32(0), "Restricts the result to this lane."},
		{"limit", uint64(100), "Requests a page of at most this many items."},
		{"after", "0-0", `Requests the next page. Pass the "next" value of the previous page.`},
	}
}

func sinkRoutes(sinks SinkControl) []Route {
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/pause", Summary: "Pauses delivery to a sink.",
		Answer: struct{}{}, Serve: servePause(sinks),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/resume", Summary: "Resumes delivery to a sink, or retries it immediately.",
		Body: api.SinkResumption{}, Answer: api.SinkResumed{}, Serve: serveResume(sinks),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/remove", Summary: "Removes a sink that is no longer configured from one lane.",
		Body: api.SinkRemoval{GivesUpFrom: "0-42"}, Needs: []string{"givesUpFrom"},
		Answer: struct{}{}, Serve: serveRemoveSink(sinks),
	}}
}

func parkedRoutes(parked ParkedStore) []Route {
	return []Route{{
		Pattern: "GET /api/v1/parked", Who: Readers, Summary: "Lists the parked records without their contents, either as a complete array or as one page.",
		Query: paging(), Answer: OneOf{[]api.Parked{}, api.ParkedPage{}}, Serve: serveList("parked", parked.ListParked),
	}, {
		// Kafka restricts who reads a record, so this server must not show it to everyone.
		Pattern: "GET /api/v1/parked/{lane}/{id}", Who: Operators, Summary: "Returns one parked record, including its contents.",
		Query: []Parameter{decodeParameter()}, Answer: api.Record{}, Serve: serveParkedRecord(parked),
	}, {
		Pattern: "POST /api/v1/parked/discard", Summary: "Permanently discards parked records in one lane.",
		Body: api.Discard{IDs: []uint64{1}}, Answer: api.Discarded{}, Serve: serveDiscard(parked),
	}, {
		Pattern: "POST /api/v1/parked/redrive", Summary: "Redelivers parked records in one lane to their sinks, and discards those that later records have made obsolete.",
		Body: api.Redrive{IDs: []uint64{1}}, Answer: api.Redriven{}, Serve: serveRedrive(parked),
	}}
}

func intakeRoutes(intake IntakeControl) []Route {
	return []Route{{
		Pattern: "GET /api/v1/gaps", Who: Readers, Summary: "Lists the gaps, either as a complete array or as one page.",
		Query: paging(), Answer: OneOf{[]api.Gap{}, api.GapPage{}}, Serve: serveList("gaps", intake.ListGaps),
	}, {
		Pattern: "POST /api/v1/gaps/skip", Summary: "Skips the gap at which a partition is waiting, records the gap, and resumes consumption.",
		Body: api.Skip{Topic: "clicks", Partition: new(int32(0))}, Needs: []string{"topic", "partition"},
		Answer: api.Gap{}, Serve: serveSkip(intake),
	}, {
		Pattern: "POST /api/v1/receiver/accept-cluster", Summary: "Accepts a different Kafka cluster and continues consuming from it.",
		Body: api.AcceptCluster{Cluster: "MkU3OEVBNTcwNTJENDM2Qk"}, Needs: []string{"cluster"},
		Answer: struct{}{}, Serve: serveAcceptCluster(intake),
	}}
}

// clusterRoutes answer with ErrAlone on a node without [cluster].
func clusterRoutes(node Node) []Route {
	cluster, clustered := node.(ClusterNode)
	all := []Route{{
		Pattern: "GET /api/v1/cluster", Who: Readers, Summary: "Returns the cluster's members and the state of their replicas.",
		Answer: api.Cluster{}, Serve: serveCluster(cluster),
	}, {
		Pattern: "POST /api/v1/cluster/add", Summary: "Adds a node to the cluster.",
		Body: api.MemberAddition{Node: "n4", Address: "10.0.0.4:8421"}, Needs: []string{"node", "address"},
		Answer: api.Change{}, Serve: serveAdd(cluster),
	}, {
		Pattern: "POST /api/v1/cluster/remove", Summary: "Removes a node from the cluster, unless a lane would lose its majority.",
		Body: api.MemberName{Node: "n3"}, Needs: []string{"node"}, Answer: api.Change{}, Serve: serveRemoveMember(cluster),
	}, {
		Pattern: "POST /api/v1/cluster/replace", Summary: "Replaces a node with another node, or with the same node on an empty disk.",
		Body: api.MemberReplacement{Old: "n3", Node: "n4", Address: "10.0.0.4:8421"}, Needs: []string{"old", "node", "address"},
		Answer: api.Change{}, Serve: serveReplace(cluster),
	}, {
		Pattern: "POST /api/v1/cluster/transfer", Summary: "Transfers the leadership of a lane.",
		Body: api.LeadTransfer{Lane: new(uint32(0)), To: "n1"}, Needs: []string{"lane"},
		Answer: api.Change{}, Serve: serveTransfer(cluster),
	}, {
		Pattern: "POST /api/v1/cluster/step-down", Summary: "Transfers the leadership of all lanes away from a node.",
		Body: api.MemberName{Node: "n3"}, Needs: []string{"node"}, Answer: api.Change{}, Serve: serveStepDown(cluster),
	}}
	if !clustered {
		for i := range all {
			all[i].Serve = endpoint(func(*http.Request) (any, error) { return nil, api.ErrAlone })
		}
	}
	return all
}

// profileRoutes are for operators, because profiles reveal much and cost time.
func profileRoutes() []Route {
	seconds := []Parameter{{"seconds", uint32(1), "The duration of the measurement, in seconds."}}
	return []Route{{
		Pattern: "GET /debug/pprof/", Summary: "Returns the index of Go's runtime profiles. Each profile is available below this path.",
		Answer: Media("text/html"), Serve: http.HandlerFunc(pprof.Index),
	}, {
		Pattern: "GET /debug/pprof/profile", Summary: "Returns a CPU profile.",
		Query: seconds, Answer: Media("application/octet-stream"), Serve: http.HandlerFunc(pprof.Profile),
	}, {
		Pattern: "GET /debug/pprof/trace", Summary: "Returns an execution trace.",
		Query: seconds, Answer: Media("application/octet-stream"), Serve: http.HandlerFunc(pprof.Trace),
	}}
}
