package catalog

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/httplogin"
)

// The values of Access.AccessDelegation.
const (
	vendedCredentials = "vended-credentials"
	noDelegation      = "none"
)

// Access holds the keys that say where a catalog is and how to log in. The kind embeds it.
type Access struct {
	// Catalog is the URL that comes before /v1.
	Catalog string `toml:"catalog" since:"0.4"`
	// Warehouse chooses among the warehouses of a catalog. Its form is up to the catalog.
	Warehouse string `toml:"warehouse,omitempty" since:"0.4"`
	// AccessDelegation says whether to ask for credentials of the storage. "" asks.
	AccessDelegation string `toml:"accessDelegation,omitempty" since:"0.4"`
	httplogin.Keys
}

// ValidateAccess reports each broken rule. It does no I/O.
func (a *Access) ValidateAccess(report setting.Report) {
	const example = `"https://catalog.example.com/api/catalog"`
	setting.Required(report, "catalog", a.Catalog, example)
	httplogin.ValidateURL(report, "catalog", a.Catalog, example)
	if strings.ContainsAny(a.Catalog, "?#") {
		report("catalog", "must not contain a query (?) or a fragment (#); use the warehouse and headers settings instead")
	}
	setting.OneOf(report, "accessDelegation", cmp.Or(a.AccessDelegation, vendedCredentials), vendedCredentials, noDelegation)
	a.ValidateLogin(report, "catalog", a.URL())
}

// login returns the keys with their defaults: tokens come from the catalog itself.
func (a *Access) login() *httplogin.Keys {
	keys := a.Keys
	if a.OAuth != nil && a.OAuth.TokenURL == "" {
		keys.OAuth = new(*a.OAuth)
		keys.OAuth.TokenURL = a.URL() + "/v1/oauth/tokens"
		if len(a.OAuth.Scopes) == 0 {
			keys.OAuth.Scopes = []string{"catalog"}
		}
	}
	return &keys
}

// URL returns the catalog's URL in one spelling. It holds no secret, even if the key is invalid.
func (a *Access) URL() string {
	u, err := url.Parse(a.Catalog)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimRight(u.EscapedPath(), "/")
}

// Name names a table.
type Name struct {
	Namespace []string `json:"namespace"`
	Table     string   `json:"name"`
}

// ParseName reads a name such as "db.events" or "sales.eu.orders".
func ParseName(text string) (Name, error) {
	parts := strings.Split(text, ".")
	if len(parts) < 2 || slices.Contains(parts, "") || strings.ContainsAny(text, "/\x1f") {
		return Name{}, errors.New(`expected a namespace and a table name, such as "db.events"`)
	}
	return Name{parts[:len(parts)-1], parts[len(parts)-1]}, nil
}

// String returns what [ParseName] reads.
func (n Name) String() string { return strings.Join(n.Namespace, ".") + "." + n.Table }
