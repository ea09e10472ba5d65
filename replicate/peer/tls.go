package peer

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// TLSFiles are the paths of three PEM files: this node's certificate chain, its key, and the CAs
// that sign the peers' certificates. They can be replaced without a restart.
type TLSFiles struct {
	Cert, Key, CA string
}

// Check validates the files before a node starts. It fails if a file cannot be loaded, or if the
// certificate does not name the node.
func (f TLSFiles) Check(gateway, node string) error {
	c, err := f.load()
	if err != nil {
		return err
	}
	return namesNode(c.pair.Leaf, gateway, node)
}

// certificates are the contents of the files at one moment.
type certificates struct {
	pair  tls.Certificate
	roots *x509.CertPool
}

// keyring holds the current certificates, and reloads them when the files change. It is safe for
// concurrent use.
type keyring struct {
	cfg Config
	// loaded is called for each key pair that goes into use.
	loaded func(notAfter time.Time)

	mu      sync.Mutex
	seen    [3]os.FileInfo // the files at the last attempt to load them
	used    bool           // that attempt succeeded
	current *certificates
}

// openKeyring loads a hub's TLS files. It fails if they cannot be loaded.
func openKeyring(cfg Config, loaded func(time.Time)) (*keyring, error) {
	k := &keyring{cfg: cfg, loaded: loaded, used: true}
	seen, err := cfg.TLS.stat()
	if err != nil {
		return nil, err
	}
	if k.current, err = cfg.TLS.load(); err != nil {
		return nil, err
	}
	k.seen = seen
	loaded(k.current.pair.Leaf.NotAfter)
	return k, nil
}

// get returns the certificates in the files. If those are unusable, it returns the previous ones,
// and warns once per change of the files.
func (k *keyring) get() *certificates {
	k.mu.Lock()
	defer k.mu.Unlock()
	seen, err := k.cfg.TLS.stat()
	changed := !sameFiles(seen, k.seen)
	if err == nil && !changed && k.used {
		return k.current
	}
	// The stat precedes the read, so the next call sees a change in between. A missing file is
	// recorded as nil, so its absence is also logged once.
	k.seen = seen
	var fresh *certificates
	if err == nil {
		fresh, err = k.cfg.TLS.load()
	}
	if err == nil {
		err = k.checkReplacement(fresh)
	}
	if k.used = err == nil; !k.used {
		if changed {
			k.cfg.Logger.Warn("cannot use the new cluster TLS certificates; keeping the previous ones", "error", err,
				"valid_until", k.current.pair.Leaf.NotAfter)
		}
		return k.current
	}
	k.current = fresh
	k.loaded(fresh.pair.Leaf.NotAfter)
	k.cfg.Logger.Info("reloaded the cluster TLS certificates", "valid_until", fresh.pair.Leaf.NotAfter)
	return k.current
}

// Certificate returns what this node presents to its peers, or nil without TLS. It differs from the
// files while those are unusable. The caller must not modify it.
func (h *Hub) Certificate() *tls.Certificate {
	if h.keys == nil {
		return nil
	}
	return &h.keys.get().pair
}

// checkReplacement returns why peers would refuse the fresh certificates. It returns nil if they
// would also refuse the current ones.
func (k *keyring) checkReplacement(fresh *certificates) error {
	gateway, node, now := k.cfg.Gateway, k.cfg.ID.Node, k.cfg.Clock()
	if k.current.verifySelf(gateway, node, now) != nil {
		return nil
	}
	return fresh.verifySelf(gateway, node, now)
}

func (f TLSFiles) stat() (seen [3]os.FileInfo, err error) {
	for i, path := range []string{f.Cert, f.Key, f.CA} {
		info, statErr := os.Stat(path)
		if statErr != nil {
			err = errors.Join(err, statErr)
			continue
		}
		seen[i] = info
	}
	return seen, err
}

func sameFiles(a, b [3]os.FileInfo) bool {
	for i := range a {
		if (a[i] == nil) != (b[i] == nil) {
			return false
		}
		if a[i] != nil && (!os.SameFile(a[i], b[i]) || a[i].Size() != b[i].Size() ||
			!a[i].ModTime().Equal(b[i].ModTime())) {
			return false
		}
	}
	return true
}

func (f TLSFiles) load() (*certificates, error) {
	pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate %s and its key %s: %w", f.Cert, f.Key, err)
	}
	pem, err := os.ReadFile(f.CA)
	if err != nil {
		if path, ok := errors.AsType[*fs.PathError](err); ok {
			err = path.Err
		}
		return nil, fmt.Errorf("reading the CA certificates in %s: %w", f.CA, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("reading the CA certificates in %s: the file contains no PEM certificate", f.CA)
	}
	return &certificates{pair: pair, roots: roots}, nil
}

// config returns the TLS configuration for one connection. It turns off the library's
// verification. verifyChain runs after the TLS handshake instead, when a refusal can be sent.
func (c *certificates) config() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{c.pair},
		ClientAuth:             tls.RequestClientCert,
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true,
	}
}

// verifySelf returns why peers that trust the same CA would refuse these certificates, or nil.
func (c *certificates) verifySelf(gateway, node string, now time.Time) error {
	chain, err := x509.ParseCertificates(slices.Concat(c.pair.Certificate...))
	return cmp.Or(err, namesNode(c.pair.Leaf, gateway, node),
		c.verifyChain(chain, x509.ExtKeyUsageServerAuth, now), c.verifyChain(chain, x509.ExtKeyUsageClientAuth, now))
}

// verifyChain verifies a chain. TLS has already proven that the sender holds the key.
func (c *certificates) verifyChain(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) error {
	if len(chain) == 0 {
		return errors.New("no certificate was presented")
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: c.roots, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	if err != nil {
		return fmt.Errorf("the certificate (%s, serial %x) is not trusted: %w", chain[0].Subject,
			chain[0].SerialNumber, err)
	}
	return nil
}

// namesNode checks that a certificate names a node. It needs a DNS name equal to the id, or the
// URI forebay://<gateway>/<node>.
func namesNode(cert *x509.Certificate, gateway, node string) error {
	for _, name := range cert.DNSNames {
		if strings.EqualFold(name, node) {
			return nil
		}
	}
	want := url.URL{Scheme: "forebay", Host: gateway, Path: "/" + node}
	for _, uri := range cert.URIs {
		if uri.Scheme == want.Scheme && uri.Host == want.Host && uri.Path == want.Path {
			return nil
		}
	}
	return fmt.Errorf("the certificate of node %s is issued for %s, but its subject alternative names must include the DNS name %q or the URI %q",
		node, namesOf(cert), node, want.String())
}

func namesOf(cert *x509.Certificate) string {
	names := append([]string{}, cert.DNSNames...)
	for _, uri := range cert.URIs {
		names = append(names, uri.String())
	}
	if len(names) == 0 {
		return "no DNS name or URI"
	}
	return strings.Join(names, ", ")
}
