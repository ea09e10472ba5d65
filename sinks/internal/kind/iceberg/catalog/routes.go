package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
)

// layout holds what /v1/config says.
type layout struct {
	namespaces string
	properties map[string]string
}

// routes holds the URLs for one table, and the catalog's properties.
type routes struct {
	namespaces, namespace, table string
	properties                   map[string]string
}

func fetchLayout(ctx context.Context, r *rest) (*layout, error) {
	ctx, cancel := within(ctx, firstTimeout)
	defer cancel()
	address := r.access.URL() + "/v1/config"
	if r.access.Warehouse != "" {
		address += "?warehouse=" + escape(r.access.Warehouse)
	}
	var config struct{ Defaults, Overrides properties }
	err := r.get(ctx, address, &config)
	switch {
	case answered(err, http.StatusBadRequest), answered(err, http.StatusNotFound):
		return nil, fmt.Errorf("requesting /v1/config: %w. Check the warehouse and catalog settings; catalog must not include the trailing /v1", err)
	case err != nil:
		return nil, err
	case config.Defaults == nil && config.Overrides == nil:
		return nil, errors.New("the response is not from an Iceberg REST catalog. " + checkURL)
	}
	all := map[string]string{}
	maps.Copy(all, r.access.storageDefaults())
	maps.Copy(all, config.Defaults)
	maps.Copy(all, config.Overrides)

	// The prefix and the separator come escaped. The prefix may have several segments.
	base := moved(r.access.URL(), config.Overrides["uri"]) + "/v1/" + strings.Trim(all["prefix"], "/")
	return &layout{namespaces: strings.TrimSuffix(base, "/") + "/namespaces", properties: all}, nil
}

func (l *layout) routesOf(name Name) *routes {
	levels := make([]string, len(name.Namespace))
	for i, level := range name.Namespace {
		levels[i] = escape(level)
	}
	to := &routes{properties: l.properties, namespaces: l.namespaces}
	to.namespace = to.namespaces + "/" + strings.Join(levels, cmp.Or(l.properties["namespace-separator"], "%1F"))
	to.table = to.namespace + "/tables/" + escape(name.Table)
	return to
}

// moved follows a catalog to another path. It never follows to another host, which would get the
// login, and which often is a name from inside a container.
func moved(configured, override string) string {
	from, errFrom := url.Parse(configured)
	to, errTo := url.Parse(override)
	if errFrom != nil || errTo != nil || !strings.EqualFold(from.Host, to.Host) {
		return configured
	}
	return from.Scheme + "://" + from.Host + strings.TrimRight(to.EscapedPath(), "/")
}

// escape leaves no plus sign, because servers disagree on its meaning.
func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }
