package node

import (
	"context"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/node/control"
	"forebay/gateway/internal/node/status"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// API is a node, as the HTTP API sees it.
type API struct {
	*status.Reporter
	*status.Lists
	*status.WebUI
	*status.SupportReports
	*control.Sinks
	*control.ParkedRecords
	*control.Intake
	*control.Reloads
}

// Unstarted returns an API that serves only to list the routes.
func Unstarted() API { return API{WebUI: &status.WebUI{}} }

// clusterNode is a node of a cluster, as the HTTP API sees it.
type clusterNode struct {
	API
	*status.ClusterReporter
	*membership.Manager
}

// The server finds most of these interfaces by assertion, so a missing method would otherwise
// remove routes in silence.
type (
	servedNode interface {
		admin.Node
		admin.Detacher
		admin.Dismisser
		admin.Drainer
		admin.OffsetControl
		admin.RecordNode
		admin.Reloader
		admin.Rewinder
		admin.Skipper
		admin.Supporter
	}
	servedCluster interface {
		servedNode
		admin.ClusterNode
		admin.PeerAsker
		admin.RefusalGatherer
	}
)

var (
	_ servedNode    = API{}
	_ servedCluster = clusterNode{}
)

// services are the parts that answer operators, scrapers and the other nodes.
type services struct {
	api     API
	cluster clusterNode
	metrics *status.Metrics
	// clustered says that the node runs with [cluster].
	clustered bool
}

// newServices connects the packages control and status with the parts of a node.
func newServices(n *Node) *services {
	s := &services{clustered: n.config.Cluster != nil}
	own := &status.Reporter{
		Lanes: n.lanes, InForce: n.inForce, Members: n.members, Posts: n.posts, ConfigStatus: n.reloads.Status, Audit: n.auditor.Report,
		Certificates: &status.Certificates{Lanes: n.lanes, InForce: n.inForce},
	}
	lists := &status.Lists{Lanes: n.lanes, StoredHistory: n.reloads.History}
	ui := status.NewWebUI(status.WebUIConfig{InForce: n.inForce, Lists: lists, Survey: s.survey, Disk: ports{n}.Disk})
	s.metrics = &status.Metrics{Status: own, Registered: n.metrics, Disk: n.disk, DamagedAt: n.damagedAt.Load, SinkTraffic: ui.SinkTraffic}
	s.api = API{
		Reporter: own, Lists: lists, WebUI: ui,
		SupportReports: &status.SupportReports{
			Own: own, Lists: lists, Metrics: s.metrics, Roster: n.members, Log: &n.recentLog,
			FullStatus: func(ctx context.Context) api.Status { return admin.FullStatus(ctx, s.speaker()) },
		},
		Sinks: &control.Sinks{
			Lanes: n.lanes, InForce: n.inForce, History: ports{n}.History, Disk: ports{n}.Disk, Logger: n.logger,
			Mappings: &control.Mappings{Lanes: n.lanes, InForce: n.inForce, Logger: n.logger},
		},
		ParkedRecords: &control.ParkedRecords{Lanes: n.lanes, InForce: n.inForce, History: ports{n}.History, Logger: n.logger},
		Intake:        &control.Intake{Lanes: n.lanes, InForce: n.inForce, SinksOf: own.SinksOf, Logger: n.logger},
		Reloads:       control.NewReloads(n.lanes, n.inForce, n.reloads),
	}
	s.cluster = clusterNode{s.api, &status.ClusterReporter{Own: own, Changing: n.reloads.Changing}, n.members}
	return s
}

// speaker returns the value that answers the HTTP API.
func (s *services) speaker() admin.Node {
	if s.clustered {
		return s.cluster
	}
	return s.api
}

// survey is page.Node.Survey. Without a viewer, a cluster is asked only for its lanes.
func (s *services) survey(ctx context.Context, watched bool) (api.Status, *api.Cluster) {
	if s.clustered && !watched {
		return s.cluster.Overview(ctx), nil
	}
	return admin.Survey(ctx, s.speaker())
}

// serve offers the operations of all services to the other nodes. The node must have its hub.
func (s *services) serve() {
	a := s.api
	for _, part := range []interface{ Serve() }{
		a.Sinks, a.Mappings, a.ParkedRecords, a.Intake, a.Reloads, a.Lists, a.SupportReports, s.cluster.ClusterReporter,
	} {
		part.Serve()
	}
}
