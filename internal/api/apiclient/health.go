package apiclient

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"
)

// healthTimeout is below the limit of the image's health check, so that the reason is recorded.
const healthTimeout = 4 * time.Second

// AskHealth asks /-/healthy of a node on this machine. listen is the node's validated node.http,
// and secure says that the node serves TLS there. It returns nil if the node answers with 200.
func AskHealth(ctx context.Context, listen string, secure bool) error {
	host, port, _ := net.SplitHostPort(listen) // the configuration is validated
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	url := "http://"
	if secure {
		url = "https://"
	}
	url += net.JoinHostPort(host, port) + "/-/healthy"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	// The certificate need not name this address. No secret is sent, so it is not checked.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: transport, Timeout: healthTimeout}).Do(request)
	if err != nil {
		return fmt.Errorf("the node is not responding: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responded with %s", url, answer.Status)
	}
	return nil
}
