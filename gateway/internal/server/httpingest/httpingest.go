// Package httpingest runs a node's HTTP receivers. It manages their listeners, routes the received
// records to the leader of each lane, and runs a writer for each term in which the node is the
// leader.
package httpingest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/receiver/httpin"
	"forebay/replicate"
	"forebay/replicate/state"
)

// Cluster is the node's view of the lanes. It is called from many goroutines at once.
type Cluster interface {
	// Lanes is 0 until their number is known.
	Lanes() uint32
	Stopping() bool
	// OtherLeader names a lane's leader. It is "" if that is this node, or unknown.
	OtherLeader(lane uint32) string
	// Dial connects to [httpin.Router.Serve] of another node.
	Dial(ctx context.Context, node string) (net.Conn, error)
}

// Copies is the node's copies of the lanes. It is called from many goroutines at once.
type Copies interface {
	// Copy returns nil while the lane is closed.
	Copy(lane uint32) *replicate.Lane
	// Fenced tells whether a lane has recorded that a newer log holds a destination.
	Fenced() bool
	// Version is the newest that all nodes know, or 0 while lane 0 is closed.
	Version() state.Version
	// VersionOf is the version that another node runs, or 0 until that has been heard from.
	VersionOf(node string) state.Version
}

// Config configures a Service. All fields are required.
type Config struct {
	// File is the configuration of the start, and Current returns the one in force.
	File    *config.File
	Current func() *config.File
	Cluster Cluster
	Copies  Copies
	// ReportCSV runs [Service.StoreCSV] on the leader of [CSVLane].
	ReportCSV func(context.Context, []CSVSighting) error
	// AddressWait bounds the wait for a predecessor that still has an address.
	AddressWait time.Duration
	// Track is told of each server, so that a node whose disk hangs can close it.
	Track func(*http.Server)
	// Fail is told if a server ends by itself.
	Fail       func(error)
	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Service is a node's part in the HTTP receivers. Every node has it, because a lane's leader must
// answer the other nodes even if its own file has no such receiver. It is safe for concurrent use.
type Service struct {
	cfg     Config
	metrics *httpin.Metrics
	router  *httpin.Router
	node    *nodeView
	csv     *csvReporter
	// storingCSV serializes the changes of the CSV history.
	storingCSV sync.Mutex
	// writers holds the *httpin.Writer of each lane that this node leads, by the lane's number.
	writers sync.Map
}

// New builds what the terms and the other nodes need. It starts nothing.
func New(c Config) *Service {
	metrics, err := httpin.NewMetrics(c.Registerer)
	if err != nil {
		panic(fmt.Sprintf("httpingest: registering the metrics: %v", err))
	}
	s := &Service{cfg: c, metrics: metrics, node: &nodeView{copies: c.Copies, current: c.Current}}
	s.csv = newCSVReporter(s.csvHistory, c.Current, c.ReportCSV)
	for _, from := range c.File.HTTPSources() {
		s.node.receivers = append(s.node.receivers, from.Name)
	}
	s.router = httpin.NewRouter(routes{c.Cluster, s}, int64(c.File.Node.Memory)/forwardedShare, metrics)
	s.router.UseNode(s.node, c.Logger)
	s.router.ExtraElectionTime = c.File.ExtraElectionTime()
	c.Registerer.MustRegister(keyCounts{s, prometheus.NewDesc("forebay_idempotency_keys",
		"Number of idempotency keys that are still within their window, for each lane that this node leads.", []string{"receiver", "lane"}, nil)})
	return s
}

// Router takes posts to the leaders of their lanes.
func (s *Service) Router() *httpin.Router { return s.router }

// ReasonFenced tells a client why a gateway that an adoption has replaced takes no posts.
const ReasonFenced = "a newer gateway has taken over the destinations, so this gateway no longer accepts records"

// fencedRetry is how long such a client should wait. Its next attempt may reach the new gateway.
const fencedRetry = 5 * time.Second

// send is [httpin.Router.Send], unless the post would never be delivered. A post that waited for
// its lane's leader may be in the log by then, and is not acknowledged either.
func (s *Service) send(ctx context.Context, p *httpin.Post) httpin.Answer {
	refusal := httpin.Answer{Outcome: httpin.Unavailable, RetryAfter: fencedRetry, Reason: ReasonFenced}
	if s.cfg.Copies.Fenced() {
		return refusal
	}
	answer := s.router.Send(ctx, p)
	if s.cfg.Copies.Fenced() {
		refusal.Outcome = httpin.Unknown
		return refusal
	}
	return answer
}

// Take lets a term take posts until ctx ends. wait returns when each has its answer.
func (s *Service) Take(ctx context.Context, t *replicate.Term, admit func(records int) (retryAfter time.Duration)) (wait func()) {
	identity, _ := t.Identity()
	compression, _ := record.ParseCompression(s.cfg.Current().WAL.Compression) // it is validated
	w := httpin.NewWriter(httpin.WriterConfig{
		Lane: identity.Lane, Lanes: identity.Lanes, Compression: compression,
		Limits: s.limits, Admit: admit, Metrics: s.metrics,
		Node: s.node, Values: t, Logger: s.cfg.Logger,
	}, t)
	s.writers.Store(identity.Lane, w)
	var running sync.WaitGroup
	running.Go(func() {
		defer s.writers.Delete(identity.Lane)
		w.Run(ctx)
	})
	return running.Wait
}

// limits returns the limits of an HTTP receiver that are in force.
func (s *Service) limits(name string) (httpin.Limits, bool) {
	r := s.cfg.Current().Receivers[name]
	if r.HTTP == nil {
		return httpin.Limits{}, false
	}
	return httpin.Limits{
		Records: float64(r.MaxRate), Bytes: float64(r.MaxBytesRate), Window: time.Duration(r.HTTP.KeyWindow), Keys: r.HTTP.MaxKeys,
	}, true
}

// Writer returns the writer of a lane, or nil unless this node leads the lane.
func (s *Service) Writer(lane uint32) *httpin.Writer {
	found, _ := s.writers.Load(lane)
	w, _ := found.(*httpin.Writer)
	return w
}

// routes implements httpin.Cluster.
type routes struct {
	Cluster
	s *Service
}

func (r routes) Leader(lane uint32) (*httpin.Writer, string) {
	if w := r.s.Writer(lane); w != nil {
		return w, ""
	}
	return nil, r.OtherLeader(lane)
}

// nodeView implements httpin.Node.
type nodeView struct {
	copies    Copies
	current   func() *config.File
	receivers []string
}

func (n *nodeView) Version() uint32     { return uint32(n.copies.Version()) }
func (n *nodeView) Receivers() []string { return n.receivers }

func (n *nodeView) VersionOf(node string) uint32 { return uint32(n.copies.VersionOf(node)) }

func (n *nodeView) Ordered(receiver string) bool {
	h := n.current().Receivers[receiver].HTTP
	return h != nil && h.Order == config.OrderByKey
}

func (n *nodeView) Copy(lane uint32) httpin.LaneCopy {
	if l := n.copies.Copy(lane); l != nil {
		return l
	}
	return nil
}

// keyCounts exports the number of idempotency keys.
type keyCounts struct {
	s    *Service
	desc *prometheus.Desc
}

func (k keyCounts) Describe(out chan<- *prometheus.Desc) { out <- k.desc }

func (k keyCounts) Collect(out chan<- prometheus.Metric) {
	for lane := range k.s.cfg.Cluster.Lanes() {
		w := k.s.Writer(lane)
		if w == nil {
			continue
		}
		for _, from := range k.s.cfg.Current().HTTPSources() {
			out <- prometheus.MustNewConstMetric(k.desc, prometheus.GaugeValue, float64(w.Status(from.Name).Keys), from.Name, fmt.Sprint(lane))
		}
	}
}
