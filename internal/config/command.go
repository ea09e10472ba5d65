package config

import (
	"crypto/x509"
	"encoding/pem"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Flag returns the -c flag for this configuration. The path is absolute, so that a command in a
// message works from any directory.
func (f *File) Flag() string {
	path := f.Path()
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return "-c " + Word(path)
}

// AddressFlag returns the flags with which a command on this machine reaches the node. It returns
// "" if the address is the default or is unknown.
func (f *File) AddressFlag() string {
	switch address, ca := f.Address(); {
	case address == "" || address == Default().Node.HTTP:
		return ""
	case ca != "":
		return "--addr " + Word(address) + " --ca " + Word(ca)
	default:
		return "--addr " + Word(address)
	}
}

// Address returns the values of --addr and --ca for this machine. Each is "" if it is unknown.
func (f *File) Address() (address, ca string) {
	host, port, err := net.SplitHostPort(f.Node.HTTP)
	if err != nil || port == "0" { // with port 0, only the log shows the real port
		return "", ""
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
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

// Word quotes text so that a shell passes it on unchanged, as one argument.
func Word(text string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+=:,@%", r)
	}
	if text != "" && strings.IndexFunc(text, func(r rune) bool { return !plain(r) }) < 0 {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// command matches a command that a message names in backquotes. The package that writes such a
// message knows neither the configuration's path nor the node's address. The code that shows the
// message adds them with Complete.
var command = regexp.MustCompile("`forebay [^`]+`")

// Complete adds missing flags to each command that a text names. lacks gets the words of a command
// and returns its missing flags, or "". They replace the placeholder "-c FILE", if any.
func Complete(text string, lacks func(words []string) string) string {
	if !strings.Contains(text, "`forebay ") {
		return text
	}
	return command.ReplaceAllStringFunc(text, func(found string) string {
		line := strings.ReplaceAll(strings.Trim(found, "`"), " -c FILE", "")
		words := strings.Fields(line)[1:]
		if len(words) == 0 { // the text came from a quoted record
			return found
		}
		more := lacks(words)
		if more == "" {
			return found
		}
		return "`" + line + " " + more + "`"
	})
}

// Offline tells whether a command works on a node's disk. Such a command needs the configuration.
func Offline(words []string) bool {
	return words[0] == "wal" || len(words) > 1 && words[0] == "operator" && words[1] == "recover"
}

// Places tells whether a command already has a flag that locates the node or its data directory.
func Places(words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return slices.Contains([]string{"-c", "--config", "--data-dir", "--addr"}, name)
	})
}
