package validate

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"

	"forebay/gateway/internal/config"
	"forebay/internal/base/certs"
	"forebay/internal/base/preflight"
	"forebay/internal/storage/datadir"
)

// checkNode tries the data directory, and the addresses on which the node listens.
func checkNode(ctx context.Context, f *config.File, report preflight.Report) {
	preflight.Directory(f.Node.DataDir, report)
	checkListener(ctx, f, "node.http", f.Node.HTTP, report)
	if f.Cluster != nil {
		checkListener(ctx, f, "cluster.listen", f.Cluster.Listen, report)
	}
}

func checkHTTPReceiver(ctx context.Context, f *config.File, from config.Source, report preflight.Report) {
	checkListener(ctx, f, from.Key("http.listen"), from.HTTP.Listen, report)
	if c := from.HTTP.TLS; c != nil {
		if _, err := certs.ReadPair(c.Cert, c.Key); err != nil {
			report.About("certificate").Failf("%v: correct %s", err, from.Key("http.tls"))
		}
	}
}

// checkListener listens for a moment. A node that starts just then waits for the address.
func checkListener(ctx context.Context, f *config.File, key, address string, report preflight.Report) {
	about, node := report.About("address %s", address), datadir.Holder(f.Node.DataDir)
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	switch taken := errors.Is(err, syscall.EADDRINUSE); {
	case err == nil:
		_ = listener.Close()
		about.OKf("is available")
	case taken && node != "":
		about.OKf("is in use, as expected while the node is running (%s)", node)
	case taken:
		about.Failf("is already in use, but no node is running on this data directory: stop the program that uses the address, or change %s", key)
	default:
		about.Failf("%v: correct %s, or run this command on the node's machine", err, key)
	}
}

// checkPeers connects to the other nodes. One that does not answer may yet have to start.
func checkPeers(ctx context.Context, f *config.File, report preflight.Report) {
	var dialing sync.WaitGroup
	for id, address := range f.Cluster.Peers {
		if id == f.Node.ID {
			continue
		}
		dialing.Go(func() {
			about := report.About("node %s at %s", id, address)
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				about.Warnf("cannot connect (%v): start that node, or correct cluster.peers", err)
				return
			}
			_ = conn.Close()
			about.OKf("accepts connections")
		})
	}
	dialing.Wait()
}
