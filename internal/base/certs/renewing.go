package certs

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Renewing is a server's certificate that is reloaded when its files change. It is safe for
// concurrent use.
type Renewing struct {
	files  func() (cert, key string)
	logger *slog.Logger

	mu      sync.Mutex
	seen    [2]os.FileInfo // the files at the last attempt to read them
	failed  bool           // that attempt failed
	current *tls.Certificate
}

// NewRenewing reads a certificate and its key. files gives their paths, which may change.
func NewRenewing(files func() (cert, key string), logger *slog.Logger) (*Renewing, error) {
	cert, key := files()
	r := &Renewing{files: files, logger: logger, seen: stat(cert, key)}
	var err error
	if r.current, err = ReadPair(cert, key); err != nil {
		return nil, err
	}
	return r, nil
}

// ReadPair reads a certificate and its key from PEM files.
func ReadPair(cert, key string) (*tls.Certificate, error) {
	for _, info := range stat(cert, key) {
		if info != nil && !info.Mode().IsRegular() { // reading it might never end
			return nil, fmt.Errorf("%s is not a regular file: specify a PEM file", info.Name())
		}
	}
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate %s and its key %s: %w", cert, key, err)
	}
	return &pair, nil
}

// Get is a tls.Config.GetCertificate. It keeps the old certificate while the files are unusable,
// as they are between the renewal of the key and that of the certificate.
func (r *Renewing) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	cert, key := r.files()
	r.mu.Lock()
	defer r.mu.Unlock()
	// The stat precedes the read, so the next call sees a change in between.
	seen := stat(cert, key)
	changed := !same(seen[0], r.seen[0]) || !same(seen[1], r.seen[1])
	if !changed && !r.failed {
		return r.current, nil
	}
	fresh, err := ReadPair(cert, key)
	if err == nil && !validNow(fresh) && validNow(r.current) {
		err = fmt.Errorf("%s has expired or is not yet valid: its validity period is %s to %s", cert, fresh.Leaf.NotBefore, fresh.Leaf.NotAfter)
	}
	r.seen, r.failed = seen, err != nil
	switch {
	case err == nil:
		r.current = fresh
		r.logger.Info("reloaded the HTTP certificate", "valid_until", fresh.Leaf.NotAfter)
	case changed:
		r.logger.Warn("cannot use the new HTTP certificate; continuing with the previous one", "error", err,
			"valid_until", r.current.Leaf.NotAfter)
	}
	return r.current, nil
}

func validNow(c *tls.Certificate) bool {
	now := time.Now()
	return !now.Before(c.Leaf.NotBefore) && !now.After(c.Leaf.NotAfter)
}

// stat gives nil for a file that cannot be found.
func stat(cert, key string) (infos [2]os.FileInfo) {
	for i, path := range []string{cert, key} {
		infos[i], _ = os.Stat(path)
	}
	return infos
}

func same(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
