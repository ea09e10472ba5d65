package dryrun

import (
	"errors"
	"net/url"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks/registry"
)

// registryTimeout bounds one request to a registry that no configuration describes.
const registryTimeout = config.Duration(10 * time.Second)

// ParseRegistry reads the flag --registry. Its error does not quote the URL, which may have a password.
func ParseRegistry(address string) (config.Registry, error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return config.Registry{}, errors.New("invalid --registry: expected http://HOST:PORT or https://USER:PASSWORD@HOST, with the password percent-encoded")
	}
	password, _ := u.User.Password()
	r := config.Registry{User: u.User.Username(), Password: config.Secret(password), Timeout: registryTimeout}
	u.User = nil
	r.URLs = []string{u.String()}
	return r, nil
}

func hasSchemaID(rec record.Record) bool {
	_, _, err := registry.Split(string(rec.Value))
	return err == nil
}
