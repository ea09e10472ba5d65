package httpingest

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/listen"
	"forebay/receiver/httpin"
)

const (
	// bodyShare and forwardedShare are the fractions of node.memory for the bodies of POSTs, and
	// for the POSTs that other nodes pass on.
	bodyShare, forwardedShare = 4, 8
	// certificateCheck is how often a receiver's certificate is read again, at most.
	certificateCheck = time.Second
)

// Serve runs the listeners of the HTTP receivers until stop is called. They answer 503 until
// the lanes have leaders. notReady is [httpin.Handler.NotReady].
func (s *Service) Serve(ctx context.Context, notReady func() string) (stop func(), err error) {
	var stops []func()
	stop = func() {
		var all sync.WaitGroup
		for _, stop := range stops {
			all.Go(stop)
		}
		all.Wait()
		s.router.Close()
	}
	for _, warning := range s.cfg.File.ListenerWarnings() {
		s.cfg.Logger.Warn("an HTTP receiver is not protected", "reason", warning.String())
	}
	sources := s.cfg.File.HTTPSources()
	if len(sources) > 0 {
		stops = append(stops, s.csv.start(ctx))
	}
	memory := httpin.NewMemory(int64(s.cfg.File.Node.Memory) / bodyShare)
	for _, from := range sources {
		most := resources.PostConns(resources.OpenFiles(), resources.FilesNeeded(&s.cfg.File.Config), len(sources))
		if most < from.HTTP.MaxConnections {
			const fewer = "limiting an HTTP receiver to fewer connections than its maxConnections, to reserve file descriptors for the log; " + resources.MoreFiles
			s.cfg.Logger.Warn(fewer, "receiver", from.Name, "takes", most)
		}
		handler := &httpin.Handler{
			Receiver: from.Name, Settings: func() httpin.Settings { return s.settings(from) },
			Send: s.send, Memory: memory, Metrics: s.metrics, NotReady: notReady, Logger: s.cfg.Logger,
			SawCSV: func(body httpin.CSVBody) { s.csv.saw(from.Name, body) },
		}
		stopOne, err := s.serveOne(ctx, from, handler.Server(), min(most, from.HTTP.MaxConnections))
		if err != nil {
			stop()
			return nil, err
		}
		stops = append(stops, stopOne)
	}
	return stop, nil
}

// Refusals lists the posts that this node's listeners have refused lately.
func (s *Service) Refusals() []httpin.Refusals { return s.metrics.Refusals() }

// serveOne serves one receiver, with at most that many connections.
func (s *Service) serveOne(ctx context.Context, from config.Source, server *http.Server, conns int) (stop func(), err error) {
	server.ErrorLog = slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug)
	if server.TLSConfig, err = s.tlsConfig(from); err != nil {
		return nil, fmt.Errorf("%s: %w", from.Key("http.tls"), err)
	}
	key := from.Key("http.listen")
	listener, err := listen.On(ctx, key, from.HTTP.Listen, s.cfg.AddressWait, func() {
		s.cfg.Logger.Warn("the address of an HTTP receiver is in use by another process; waiting for it to be released", "key", key, "address", from.HTTP.Listen, "at_most", s.cfg.AddressWait)
	})
	if err != nil {
		return nil, err
	}
	once := rate.Sometimes{Interval: time.Hour}
	gate := admin.NewGate(listener, conns, func() {
		once.Do(func() {
			s.cfg.Logger.Warn("connection limit reached on an HTTP receiver; closing idle connections", "receiver", from.Name, "takes", conns)
		})
	})
	gate.Guard(server)
	s.cfg.Registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "forebay_post_connections", Help: "Number of open connections to an HTTP receiver.",
		ConstLabels: prometheus.Labels{"receiver": from.Name},
	}, func() float64 { return float64(gate.Open()) }))
	s.cfg.Track(server)
	s.cfg.Logger.Info("accepting records over HTTP", "receiver", from.Name, "address", listener.Addr().String(), "topics", from.PostedTopics())
	return listen.Serve(server, gate, func(err error) { s.cfg.Fail(fmt.Errorf("serving %s: %w", key, err)) }), nil
}

// inForce returns an HTTP receiver as the configuration in force has it.
func (s *Service) inForce(from config.Source) config.Source {
	if now := s.cfg.Current().Receivers[from.Name]; now.HTTP != nil {
		from.NamedReceiver = now
	}
	return from
}

func (s *Service) settings(from config.Source) httpin.Settings {
	from = s.inForce(from)
	set := httpin.Settings{
		Topics: from.PostedTopics(), MaxBodyBytes: int64(from.HTTP.MaxBodyBytes), BodyTimeout: time.Duration(from.HTTP.BodyTimeout),
		Declared: from.HTTP.Bodies == config.BodiesDeclared, Format: from.HTTP.Format, KeepHeaders: from.HTTP.KeepHeaders,
		CSVObjects: csvObjectsOf(from.HTTP.CSV),
	}
	for _, token := range from.HTTP.Tokens {
		set.Tokens = append(set.Tokens, string(token))
	}
	if from.HTTP.Signature != nil {
		set.Signature = signatureOf(from.HTTP.Signature)
	}
	return set
}

func csvObjectsOf(table config.PostedCSV) *httpin.CSVObjects {
	if table.Rows != config.RowsObjects {
		return nil
	}
	objects := &httpin.CSVObjects{AssumeHeader: table.AssumeHeader, KeepSpaces: table.KeepSpaces, KeepEmptyStrings: table.KeepEmptyStrings}
	objects.Numbers = &httpin.CSVNumbers{Decimal: table.DecimalSeparator, Thousands: table.ThousandsSeparator, TextColumns: table.TextColumns}
	if table.Separator != "" {
		objects.Separator = table.Separator[0]
	}
	return objects
}

func signatureOf(table *config.Signature) *httpin.Signature {
	s := &httpin.Signature{Scheme: httpin.SignedBody}
	switch table.Scheme {
	case config.SchemeHMAC:
		s.Header = table.Header
	case config.SchemeGitHub:
		s.Header = "X-Hub-Signature-256"
	case config.SchemeShopify:
		s.Header = "X-Shopify-Hmac-Sha256"
	case config.SchemeStripe:
		s.Scheme, s.Header = httpin.SignedStripe, "Stripe-Signature"
	case config.SchemeStandard:
		s.Scheme, s.Header = httpin.SignedStandard, "Webhook-Signature"
	}
	for _, secret := range table.Secrets {
		s.Keys = append(s.Keys, table.Key(secret))
	}
	return s
}

// tlsConfig returns nil for plain HTTP. New connections get a renewed certificate. While its files
// cannot be read, they get the last one that could.
func (s *Service) tlsConfig(from config.Source) (*tls.Config, error) {
	if from.HTTP.TLS == nil {
		return nil, nil
	}
	var current atomic.Pointer[tls.Certificate]
	load := func() error {
		files := from.HTTP.TLS
		if now := s.inForce(from).HTTP.TLS; now != nil {
			files = now
		}
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			return fmt.Errorf("reading the certificate %s and its key %s: %w", files.Cert, files.Key, err)
		}
		current.Store(&pair)
		return nil
	}
	check, warn := rate.Sometimes{Interval: certificateCheck}, rate.Sometimes{Interval: time.Hour}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		check.Do(func() {
			if err := load(); err != nil {
				warn.Do(func() {
					s.cfg.Logger.Warn("failed to reload the certificate of an HTTP receiver; continuing with the previous certificate", "receiver", from.Name, "error", err)
				})
			}
		})
		return current.Load(), nil
	}}, load()
}
