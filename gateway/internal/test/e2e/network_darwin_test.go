package e2e_test

import "errors"

var errNoNamespaces = errors.New("macOS has no network namespaces")

func newHost(string) (*host, error) { return nil, errNoNamespaces }

func (h *host) enter() error { return errNoNamespaces }
