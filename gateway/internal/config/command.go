package config

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"forebay/internal/base/hint"
)

// Flag returns the -c flag for this configuration. The path is absolute, so that a command in a
// message works from any directory.
func (f *File) Flag() string {
	path := f.Path()
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return "-c " + hint.Word(path)
}

// AddressFlag returns the flags with which a command on this machine reaches the node. It returns
// "" if the address is the default or is unknown.
func (f *File) AddressFlag() string {
	switch address, ca := f.Address(); {
	case address == "" || address == Default().Node.HTTP:
		return ""
	case ca != "":
		return "--addr " + hint.Word(address) + " --ca " + hint.Word(ca)
	default:
		return "--addr " + hint.Word(address)
	}
}

// Address returns the values of --addr and --ca for this machine. Each is "" if it is unknown.
func (f *File) Address() (address, ca string) {
	host, port, err := net.SplitHostPort(f.Node.HTTP)
	if err != nil || port == "0" { // with port 0, only the log shows the real port
		return "", ""
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		host = "127.0.0.1"
	}
	switch t := f.HTTPCertificate(); {
	case t == nil:
		return net.JoinHostPort(host, port), ""
	case !f.Node.ClusterTLS:
		return "https://" + net.JoinHostPort(certified(host, t.Cert), port), ""
	}
	ca = f.Cluster.TLS.CA
	if absolute, err := filepath.Abs(ca); err == nil {
		ca = absolute
	}
	return f.Node.ID + "=https://" + net.JoinHostPort(host, port), ca
}

// PinnedAddress is like Address, but trusts the certificate in node.tls, if there is one. The node
// must then show that very certificate, whoever has signed it.
func (f *File) PinnedAddress() (address, ca string) {
	address, ca = f.Address()
	if t := f.Node.TLS; t != nil {
		ca = t.Cert
	}
	return address, ca
}

// Contact is how a command on this machine reaches a node. See [File.PinnedAddress].
type Contact struct {
	Address, CA string
	// Token is empty if the file has none, or if this user cannot read it.
	Token Secret
}

// LoadContact reads a node's file, and overlooks the problems that cannot change its address.
// An operator's shell lacks the secrets of the service, and a sink may be half edited.
func LoadContact(path string, kinds Kinds) (Contact, error) {
	f, err := Load(path, kinds)
	problems, _ := errors.AsType[Problems](err)
	if f == nil {
		return Contact{}, err
	}
	c := Contact{Token: f.Node.Token}
	c.Address, c.CA = f.PinnedAddress()
	// Without its token, an address beyond this machine is a problem too.
	host, port, _ := net.SplitHostPort(f.Node.HTTP)
	public := !isLoopback(host) && isPort(port)
	for _, p := range problems {
		switch table, _, _ := strings.Cut(p.Key, "."); {
		case p.Key == "node.token":
			c.Token = ""
		case p.Key == "node.readToken", p.Key == "node.http" && public, table == "cluster" && !f.Node.ClusterTLS:
		case !slices.Contains([]string{"receiver", "receivers", "registries", "sinks", "wal", "batch", "parked"}, table):
			return Contact{}, err
		}
	}
	return c, nil
}

// certified returns a host name that the certificate in file covers. It prefers host, and also
// falls back to it.
func certified(host, file string) string {
	text, err := readFile(file, maxPEM)
	block, _ := pem.Decode(text)
	if err != nil || block == nil {
		return host
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil || certificate.VerifyHostname(host) == nil {
		return host
	}
	for _, name := range certificate.DNSNames {
		if !strings.HasPrefix(name, "*") {
			return name
		}
	}
	return host
}
