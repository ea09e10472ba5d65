package kafkaauth

import (
	"crypto/tls"
	"sync/atomic"

	"forebay/internal/base/auth"
	"forebay/internal/base/setting"
)

// RenewingTLS returns a function that gives the TLS settings for one connection, or nil for none.
// It reads the authorities, the certificate and the key each time. While they cannot be read or do
// not match, it gives the last good settings. So it fails only until its first success. Once it
// has given TLS, it never gives nil.
func RenewingTLS(current func() *setting.ClientTLS) func() (*tls.Config, error) {
	var last atomic.Pointer[tls.Config]
	return func() (*tls.Config, error) {
		fresh, err := auth.LoadTLS(current())
		if fresh != nil {
			last.Store(fresh)
		}
		if good := last.Load(); good != nil {
			return good.Clone(), nil
		}
		return nil, err
	}
}
