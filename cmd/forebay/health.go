package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/config"
)

// healthTimeout is below the limit of the image's health check, so that the reason is recorded.
const healthTimeout = 4 * time.Second

func (p *program) healthCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "health",
		Short: "Exit with 0 if the node of a configuration answers, and else with 1",
		Long: `Asks /-/healthy at the node.http of the configuration. It prints nothing if the
node answers. This is the health check of the container image, which has no curl.

A node is healthy while it answers, even without Kafka or the other nodes. To
learn whether it does its work, use forebay status --check.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			file, err := readConfig(path)
			if err == nil {
				err = askHealth(c.Context(), &file.Config)
			}
			if err != nil {
				return &exitError{exitFailure, err} // Docker knows only 0 and 1
			}
			return nil
		},
	}
	configFlag(c, &path)
	return c
}

func askHealth(ctx context.Context, c *config.Config) error {
	host, port, _ := net.SplitHostPort(c.Node.HTTP) // the configuration is validated
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	url := "http://"
	if c.HTTPCertificate() != nil {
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
		return fmt.Errorf("the node does not answer: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, answer.Status)
	}
	return nil
}
