package auth

import (
	"crypto/tls"
	"fmt"
	"os"

	"forebay/internal/base/setting"
)

// maxFile bounds a file of credentials, in bytes. A system's bundle of authorities has 250 KiB.
const maxFile = 16 << 20

// checkFile refuses a pipe, a device and a huge file. Reading those might never end.
func checkFile(path string) error {
	info, err := os.Stat(path)
	if err == nil && (!info.Mode().IsRegular() || info.Size() > maxFile) {
		return fmt.Errorf("%s is not a regular file, or is larger than 16 MiB", path)
	}
	return nil // whoever reads it reports what else is wrong
}

// ReadFile reads a file of credentials, which must be regular and at most 16 MiB.
func ReadFile(path string) ([]byte, error) {
	if err := checkFile(path); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// LoadTLS is [setting.ClientTLS.Load] for files that [ReadFile] would take.
func LoadTLS(t *setting.ClientTLS) (*tls.Config, error) {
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
