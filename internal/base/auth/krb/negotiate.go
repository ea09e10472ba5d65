package krb

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/jcmturner/gokrb5/v8/spnego"
)

// Negotiate returns the header Authorization for one Kerberos login at a web server (RFC 4559).
// Each call asks the KDC again.
func (p *Principal) Negotiate(ctx context.Context, host string) (string, error) {
	service := p.ServiceName + "/" + strings.ToLower(host)
	signed, done := &http.Request{Header: http.Header{}}, make(chan error, 1)
	go func() { // the library takes no context, but gives up after some seconds
		user := p.NewClient()
		defer user.Destroy()
		done <- spnego.SetSPNEGOHeader(user, signed, service)
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("requesting a Kerberos ticket as %s for %s: %w", p, service, err)
	}
	return signed.Header.Get("Authorization"), nil
}
