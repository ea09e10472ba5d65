package status

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/base/certs"
	"forebay/internal/notice"
)

// Certificates knows when the certificates in the node's configuration expire. Only Refresh reads
// files, so the status never waits for a disk. The exported fields are required.
type Certificates struct {
	Lanes   *lanes.Set
	InForce *inforce.Config

	// file, tables and watches belong to Refresh.
	file    *config.File
	tables  certificateTables
	watches map[certs.Files]*certs.Watch

	latest atomic.Pointer[[]usedCertificate]
}

// usedCertificate is a certificate with the tables that depend on it.
type usedCertificate struct {
	certs.Expiry
	tables []string
}

// Refresh follows the configuration and reads the files that have changed. It must not be called concurrently.
func (c *Certificates) Refresh() {
	if file := c.InForce.File(); file != c.file {
		c.follow(file)
	}
	users := map[certs.Expiry][]string{}
	for files, tables := range c.tables {
		for _, expiry := range c.watches[files].Expiries(c.presented(tables)) {
			users[expiry] = append(users[expiry], tables...)
		}
	}
	var used []usedCertificate
	for expiry, tables := range users {
		used = append(used, usedCertificate{expiry, slices.Sorted(slices.Values(tables))})
	}
	slices.SortFunc(used, func(a, b usedCertificate) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), cmp.Compare(a.File, b.File), cmp.Compare(a.Name, b.Name))
	})
	c.latest.Store(&used)
}

func (c *Certificates) follow(file *config.File) {
	c.file, c.tables = file, certificateTablesOf(&file.Config)
	watches := map[certs.Files]*certs.Watch{}
	for files := range c.tables {
		watches[files] = cmp.Or(c.watches[files], &certs.Watch{Files: files})
	}
	c.watches = watches
}

// presented returns the node's cluster certificate for cluster.tls, and otherwise nil. The node rejects a
// renewed certificate that its peers would not trust, so the file alone could hide an expiry.
func (c *Certificates) presented(tables []string) *tls.Certificate {
	if hub := c.Lanes.Hub(); hub != nil && slices.Contains(tables, "cluster.tls") {
		return hub.Certificate()
	}
	return nil
}

func (c *Certificates) used() []usedCertificate {
	if used := c.latest.Load(); used != nil {
		return *used
	}
	return nil
}

// validUntil returns the first expiry in each file.
func (c *Certificates) validUntil() map[string]time.Time {
	first := map[string]time.Time{}
	for _, u := range slices.Backward(c.used()) {
		first[u.File] = u.NotAfter
	}
	return first
}

func (c *Certificates) warnings(now time.Time) (warnings []notice.Notice) {
	period := time.Duration(c.InForce.File().Node.CertificateWarning)
	for _, u := range c.used() {
		if u.NotAfter.Sub(now) <= period {
			warnings = append(warnings, u.warning(now))
		}
	}
	return warnings
}

func (u usedCertificate) warning(now time.Time) notice.Notice {
	what, users, expires := "certificate", u.tables[0], "expires"
	if u.IsCA {
		what = "CA certificate"
	}
	if more := len(u.tables) - 1; more > 0 {
		users += fmt.Sprintf(" and %d more", more)
	}
	if now.After(u.NotAfter) {
		expires = "expired"
	}
	return notice.Notice{
		Code: notice.CertificateExpiring,
		Message: fmt.Sprintf("the %s %q in %s (%s) %s at %s, after which new connections fail",
			what, u.Name, u.File, users, expires, u.NotAfter.Format(time.RFC3339)),
		Next: u.renewal(),
	}
}

func (u usedCertificate) renewal() string {
	switch {
	case u.IsOwn && u.IsCA:
		return "Create a new CA and new node certificates by running `forebay operator certificates DIR NODE...` with an empty directory. " +
			"Add the new CA to the CA file of every node first, and only then replace the nodes' certificates and keys"
	case u.IsOwn:
		return "Run `forebay operator certificates DIR NODE...` with the directory that contains ca.key, and replace the certificate and its key. " +
			"The node loads them without a restart"
	case u.IsCA:
		return "Obtain the CA certificate that succeeds it, add it to the file, and renew the certificates that the old one has signed"
	}
	return "Renew the certificate, and replace its file and its key. If it is renewed automatically at a later time, lower node.certificateWarning"
}
