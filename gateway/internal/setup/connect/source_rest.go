package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const fetchTimeout = 30 * time.Second

// fetch reads all connectors of a worker, or the one that the URL names. No error quotes the URL's password.
func fetch(ctx context.Context, address string) ([]Connector, error) {
	u, err := url.Parse(address)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, errors.New("invalid URL of a worker: expected http://HOST:PORT or https://USER:PASSWORD@HOST:PORT, with a percent-encoded password")
	}
	if u.Path = strings.TrimSuffix(u.Path, "/"); !strings.Contains(u.Path, "/connectors/") {
		u.Path, u.RawPath, u.RawQuery = strings.TrimSuffix(u.Path, "/connectors")+"/connectors", "", "expand=info"
	}
	text, err := get(ctx, u)
	if err != nil {
		return nil, fmt.Errorf("reading the connectors from %s: %w", u.Redacted(), err)
	}
	all, err := parseResponse(text, u.Redacted())
	if err != nil {
		return nil, fmt.Errorf("%s did not respond like the REST API of Kafka Connect 2.3 or later: %w", u.Redacted(), err)
	}
	return all, nil
}

func parseResponse(text []byte, origin string) ([]Connector, error) {
	documents, err := decodeJSON(text)
	if err != nil {
		return nil, err
	}
	finder := connectorFinder{origin: origin}
	if err := finder.find(&tree{items: documents}, ""); err != nil {
		return nil, err
	}
	return finder.found, requireNames(finder.found)
}

func get(ctx context.Context, u *url.URL) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return nil, failure.Err
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return readAll(response.Body, "the response")
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%s: put the credentials into the URL, as in https://USER:PASSWORD@HOST:PORT", response.Status)
	}
	return nil, errors.New(response.Status)
}

func readAll(from io.Reader, what string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxSource+1))
	if len(text) > maxSource {
		return nil, fmt.Errorf("%s is larger than %d MiB, so it cannot be a configuration", what, maxSource>>20)
	}
	return text, err
}
