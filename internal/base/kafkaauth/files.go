package kafkaauth

import (
	"crypto/tls"
	"fmt"
	"os"
	"sync/atomic"

	"forebay/internal/base/setting"
)

// maxFile bounds a file of credentials, in bytes. A system's bundle of authorities has 250 KiB.
const maxFile = 16 << 20

// checkFile refuses a pipe, a device and a huge file. Reading those might never end.
func checkFile(path string) error {
	info, err := os.Stat(path)
	if err == nil && (!info.Mode().IsRegular() || info.Size() > maxFile) {
		return fmt.Errorf("%s is no regular file of at most 16 MiB", path)
	}
	return nil // whoever reads it reports what else is wrong
}

func readFile(path string) ([]byte, error) {
	if err := checkFile(path); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

func loadTLS(t *setting.ClientTLS) (*tls.Config, error) {
	if t == nil {
		return nil, nil //nolint:nilnil // no table means no TLS
	}
	for _, path := range []string{t.CA, t.Cert, t.Key} {
		if err := checkFile(path); err != nil {
			return nil, err
		}
	}
	return t.Load()
}

// RenewingTLS returns a function that gives the TLS settings for one connection, or nil for none.
// It reads the authorities, the certificate and the key each time. While they cannot be read or do
// not match, it gives the last good settings. So it fails only until its first success. Once it
// has given TLS, it never gives nil.
func RenewingTLS(current func() *setting.ClientTLS) func() (*tls.Config, error) {
	var last atomic.Pointer[tls.Config]
	return func() (*tls.Config, error) {
		fresh, err := loadTLS(current())
		if fresh != nil {
			last.Store(fresh)
		}
		if good := last.Load(); good != nil {
			return good.Clone(), nil
		}
		return nil, err
	}
}
