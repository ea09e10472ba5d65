package kafkaauth

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/jcmturner/gokrb5/v8/spnego"

	"forebay/internal/base/setting"
)

// CheckKerberos reads krb5.conf and the keytab. It does not ask the KDC.
func CheckKerberos(s *setting.SASL) error {
	_, err := loadPrincipal(s)
	return err
}

// Negotiate returns the header Authorization for one Kerberos login at a web server (RFC 4559).
// Each call reads the keytab and asks the KDC again.
func Negotiate(ctx context.Context, s *setting.SASL, host string) (string, error) {
	p, err := loadPrincipal(s)
	if err != nil {
		return "", err
	}
	service := p.ServiceName + "/" + strings.ToLower(host)
	signed, done := &http.Request{Header: http.Header{}}, make(chan error, 1)
	go func() { // the library takes no context, but gives up after some seconds
		user := p.newClient()
		defer user.Destroy()
		done <- spnego.SetSPNEGOHeader(user, signed, service)
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("getting a Kerberos ticket as %s for %s: %w", p, service, err)
	}
	return signed.Header.Get("Authorization"), nil
}
