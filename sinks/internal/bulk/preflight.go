package bulk

import (
	"context"
	"sync"

	"forebay/internal/base/preflight"
)

// TryEach sends a request without a body to every server at once, and reports on each. judge
// describes a server by its answer, or says what is wrong. TryEach tells whether any is usable.
func (c *Client) TryEach(ctx context.Context, r Request, report preflight.Report, judge func(answer []byte, err error) (string, error)) bool {
	errs := make([]error, len(c.servers))
	var asking sync.WaitGroup
	for i, server := range c.servers {
		asking.Go(func() {
			var found string
			found, errs[i] = judge(c.call(ctx, server, &r))
			if errs[i] == nil {
				report.About("server %s", server).OKf("%s", found)
			}
		})
	}
	asking.Wait()
	status := preflight.Failed
	for i, err := range errs {
		if err == nil {
			status = preflight.Warning // the sink goes on with another server
			c.failures.Store(uint32(i))
		}
	}
	for i, err := range errs {
		if err != nil {
			report.About("server %s", c.servers[i]).Reportf(status, "%v", err)
		}
	}
	return status != preflight.Failed
}
