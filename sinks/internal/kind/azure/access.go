package azure

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const (
	publicSuffix = "core.windows.net"
	// development is what UseDevelopmentStorage=true stands for. Microsoft publishes this key.
	development = "AccountName=devstoreaccount1;BlobEndpoint=http://127.0.0.1:10000/devstoreaccount1;" +
		"AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

var (
	accountName   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	containerName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
)

// Access holds the keys for address and login. The zero value uses the account's public address
// and Microsoft's default chain of credentials.
type Access struct {
	Endpoint string             `toml:"endpoint,omitempty" since:"0.4"`
	TLS      *setting.ClientTLS `toml:"tls,omitempty" since:"0.4"`

	ConnectionString setting.Secret `toml:"connectionString,omitempty" since:"0.4"`
	AccountKey       setting.Secret `toml:"accountKey,omitempty" since:"0.4"`
	SASToken         setting.Secret `toml:"sasToken,omitempty" since:"0.4"`
	TenantID         string         `toml:"tenantId,omitempty" since:"0.4"`
	ClientID         string         `toml:"clientID,omitempty" was:"clientId" since:"0.4"`
	ClientSecret     setting.Secret `toml:"clientSecret,omitempty" since:"0.4"`
}

// ValidateAccess reports each broken rule.
func (a *Access) ValidateAccess(report setting.Report) {
	cloud.ValidateEndpoint(report, a.Endpoint, a.TLS)
	if logins := a.logins(); len(logins) > 1 {
		report(logins[1], "cannot be combined with %s; configure only one authentication method", logins[0])
	}
	switch {
	case a.ClientSecret != "" && (a.TenantID == "" || a.ClientID == ""):
		report("clientSecret", "requires tenantId and clientID")
	case a.TenantID != "" && a.ClientID == "":
		report("tenantId", "requires clientID")
	case a.TenantID != "" && a.ClientSecret == "":
		report("tenantId", "requires clientSecret; for a managed or workload identity, set only clientID")
	}
}

// CheckLogin reads the certificates and the secrets. It contacts nobody.
func (a *Access) CheckLogin(env sinks.Env) error {
	_, err := a.configured(env)
	return errors.Join(storekind.CheckTLS(a.TLS), err)
}

// logins returns the keys that are set and choose a login.
func (a *Access) logins() (keys []string) {
	for i, value := range []setting.Secret{a.ConnectionString, a.AccountKey, a.SASToken, setting.Secret(a.ClientID)} {
		if value != "" {
			keys = append(keys, []string{"connectionString", "accountKey", "sasToken", "clientID"}[i])
		}
	}
	return keys
}

// OpenLocation gives the folder at abfss://container@account.dfs.core.windows.net/path. The
// schemes abfs, wasb and wasbs mean the same. Configured keys win over vended ones, and vended may
// be nil.
func (a *Access) OpenLocation(ctx context.Context, env sinks.Env, location *url.URL, vended storekind.Vended) (store.Store, error) {
	host, name := location.Hostname(), location.User.Username()
	account, suffix, _ := strings.Cut(host, ".")
	if !containerName.MatchString(name) || suffix == "" {
		return nil, fmt.Errorf("location %s does not specify a valid container: expected abfss://container@account.dfs.%s/folder", location.Redacted(), publicSuffix)
	}
	s, endpoint := &service{access: a, env: env, account: account}, "https://"+location.Host
	if vended != nil {
		s.vended = func(ctx context.Context) (login, error) {
			given, err := vended(ctx)
			return vendedLogin(given, host), err
		}
		given, err := s.vended(ctx)
		if err != nil {
			return nil, err
		}
		endpoint = cmp.Or(given.endpoint, endpoint)
	}
	c, err := s.open(endpoint, name, strings.TrimPrefix(location.Path, "/"))
	if err != nil {
		return nil, err
	}
	return c, nil
}

// login is what the keys, a connection string or a catalog say. Any field may be empty.
type login struct {
	account, endpoint string
	key, sas, token   string
}

// configured reads the secrets anew, so a replaced one needs no restart.
func (a *Access) configured(env sinks.Env) (l login, err error) {
	var key string
	switch {
	case a.ConnectionString != "":
		key = "connectionString"
		if l = parseConnection(env.Secret(key, a.ConnectionString)); l.endpoint == "" {
			err = errors.New("contains neither AccountName nor BlobEndpoint; copy the complete connection string")
		}
	case a.AccountKey != "":
		key = "accountKey"
		l.key = env.Secret(key, a.AccountKey)
	case a.SASToken != "":
		key = "sasToken"
		l.sas = env.Secret(key, a.SASToken)
	}
	if _, bad := base64.StdEncoding.DecodeString(l.key); bad != nil {
		err = errors.New("the account key is not valid base64; copy the complete key and nothing else")
	}
	if l.sas != "" && (!l.signature().Has("sig") || strings.Contains(l.sas, "://")) {
		err = errors.New(`expected only the query string of a SAS URL, such as "sv=…&sig=…"`)
	}
	if err != nil {
		return l, &sinks.SettingError{Key: key, Err: err}
	}
	return l, nil
}

// signature returns the parameters of the SAS. A plus in it is part of the base64, never a space.
func (l *login) signature() url.Values {
	query, _ := url.ParseQuery(strings.ReplaceAll(strings.TrimPrefix(l.sas, "?"), "+", "%2B"))
	return query
}

func parseConnection(text string) login {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[strings.ToLower(name)] = value
	}
	if strings.EqualFold(fields["usedevelopmentstorage"], "true") {
		return parseConnection(development)
	}
	l := login{
		account: fields["accountname"], endpoint: fields["blobendpoint"],
		key: fields["accountkey"], sas: fields["sharedaccesssignature"],
	}
	if l.endpoint == "" && l.account != "" {
		l.endpoint = cmp.Or(fields["defaultendpointsprotocol"], "https") + "://" + l.account + ".blob." + cmp.Or(fields["endpointsuffix"], publicSuffix)
	}
	return l
}

// vendedLogin reads Iceberg's properties. Catalogs end a name with the host, the account or
// nothing.
func vendedLogin(given map[string]string, host string) login {
	account, _, _ := strings.Cut(host, ".")
	find := func(name string) string { return cmp.Or(given[name+"."+host], given[name+"."+account], given[name]) }
	connection := find("adls.connection-string")
	l := parseConnection(connection)
	if strings.HasPrefix(connection, "http") { // as Iceberg's Java library takes it
		l.endpoint = connection
	}
	l.sas, l.token = cmp.Or(find("adls.sas-token"), l.sas), given["adls.token"]
	l.key = cmp.Or(given["adls.auth.shared-key.account.key"], given["adls.account-key"], l.key)
	return l
}
