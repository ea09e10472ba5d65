// Package certs creates the certificates for cluster.tls. They are stored as PEM files in one
// directory:
//
//	ca.crt, ca.key        the certificate authority (CA), created once
//	NODE.crt, NODE.key    one pair per node, signed by the CA
//
// Each file is replaced with an atomic rename, so a running node never reads a partially written
// file. Only one caller at a time may work in a directory.
//
// The HTTP API can use the same certificates: [Renewing] serves a certificate, and [Trusting]
// verifies one. [Watch] finds out when the certificates of any issuer expire.
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"time"

	"forebay/internal/base/dirs"
)

const (
	authorityLifetime = 3650 * 24 * time.Hour
	// authorityName must never change: clients know a cluster's own authority by it.
	authorityName = "forebay cluster"
)

// DefaultDays is how long a node's certificate is valid, unless an operator says otherwise.
const DefaultDays = 825

// ErrNodeID reports a node id that cannot name the files of a certificate.
var ErrNodeID = errors.New("invalid node ID")

// Make writes a new key and certificate for each node into dir. It uses the authority in dir,
// or makes one if there is none.
func Make(dir string, nodes []string, valid time.Duration) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	ca, err := openAuthority(dir)
	if err != nil {
		return fmt.Errorf("loading or creating the certificate authority in %s: %w", dir, err)
	}
	for _, node := range nodes {
		if node == "ca" || node != filepath.Base(node) {
			return fmt.Errorf(`%w %q: the ID is used as the certificate's file name, so it cannot be "ca" or a path`, ErrNodeID, node)
		}
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: node}, DNSNames: []string{node}, KeyUsage: x509.KeyUsageDigitalSignature,
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, BasicConstraintsValid: true,
		}
		if _, err := ca.issue(dir, node, template, valid); err != nil {
			return fmt.Errorf("issuing the certificate for %s: %w", node, err)
		}
	}
	return nil
}

// authority signs the nodes' certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// openAuthority reads the authority in dir, or makes one. If only one of its two files is there,
// that is an error: nodes may already trust that authority.
func openAuthority(dir string) (*authority, error) {
	certText, err1 := os.ReadFile(filepath.Join(dir, "ca.crt"))
	keyText, err2 := os.ReadFile(filepath.Join(dir, "ca.key"))
	if errors.Is(err1, fs.ErrNotExist) && errors.Is(err2, fs.ErrNotExist) {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: authorityName}, KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
		}
		return (&authority{}).issue(dir, "ca", template, authorityLifetime)
	}
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	certBlock, _ := pem.Decode(certText)
	keyBlock, _ := pem.Decode(keyText)
	if certBlock == nil || keyBlock == nil {
		return nil, errors.New("ca.crt or ca.key is not a valid PEM file")
	}
	cert, err := x509.ParseCertificate(certBlock.Bytes)
	if err != nil {
		return nil, fmt.Errorf("parsing ca.crt: %w", err)
	}
	key, err := x509.ParsePKCS8PrivateKey(keyBlock.Bytes)
	if err != nil {
		return nil, fmt.Errorf("parsing ca.key: %w", err)
	}
	own, ok := key.(*ecdsa.PrivateKey)
	if !ok || !own.PublicKey.Equal(cert.PublicKey) {
		return nil, errors.New("ca.key does not match the certificate in ca.crt")
	}
	return &authority{cert, own}, nil
}

// issue writes a new key and its certificate. The zero authority makes a self-signed one.
func (a *authority) issue(dir, name string, template *x509.Certificate, valid time.Duration) (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if template.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127)); err != nil {
		return nil, err
	}
	template.NotBefore = time.Now().Add(-time.Hour) // for clocks that differ
	template.NotAfter = time.Now().Add(valid)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	for _, f := range []struct {
		suffix, kind string
		data         []byte
		mode         os.FileMode
	}{{".key", "PRIVATE KEY", keyDER, 0o600}, {".crt", "CERTIFICATE", der, 0o644}} {
		path := filepath.Join(dir, name+f.suffix)
		if err := dirs.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: f.kind, Bytes: f.data}), f.mode); err != nil {
			return nil, err
		}
	}
	return &authority{cert, key}, nil
}
