package registry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/internal/base/preflight"
)

// Preflight tries each URL, for `forebay validate --connect`. It asks for a schema that no registry
// has. That needs the login, but no right on a subject, and only a registry answers it properly.
func (c *Client) Preflight(ctx context.Context, report preflight.Report) {
	urls, path := c.server.settings.URLs, Ref{ID: math.MaxInt32}.in(c.context).path
	errs := make([]error, len(urls))
	var asking sync.WaitGroup
	for i, url := range urls {
		asking.Go(func() {
			s := &server{settings: c.server.settings, pace: c.server.pace}
			errs[i] = s.try(ctx, strings.TrimRight(url, "/")+path)
		})
	}
	asking.Wait()
	status := preflight.Failed
	if slices.Contains(errs, nil) {
		status = preflight.Warning // one server is enough
	}
	for i, err := range errs {
		switch about := report.About("server %s", urls[i]); {
		case err == nil:
			about.OKf("responds as a schema registry")
		case httpclient.IsDialError(err):
			about.Reportf(status, "is unreachable (%v): correct urls, or start the registry", err)
		default:
			about.Reportf(status, "%v", err)
		}
	}
}

func (s *server) try(ctx context.Context, address string) error {
	if err := s.connect(); err != nil {
		return err
	}
	defer s.http.Close()
	began := time.Now()
	check := func(status int, body []byte) error {
		_, err := parseAnswer(status, body)
		return err
	}
	switch err := s.ask(ctx, address, check); {
	case err == nil, errors.Is(err, errNotThere):
		return nil
	case time.Since(began) >= time.Duration(s.settings.Timeout):
		return fmt.Errorf("%w: check urls and the firewall, and that the registry is running", err)
	default:
		return err
	}
}
