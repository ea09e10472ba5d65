// Package krb implements Kerberos authentication for Kafka and HDFS.
package krb

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"forebay/internal/base/auth"
	"forebay/internal/base/setting"
)

// Principal is the identity for a Kerberos login, with the files read and the defaults filled in.
type Principal struct {
	setting.Kerberos
	Name, Realm string
	Password    setting.Secret
	krb5        *config.Config
	keys        *keytab.Keytab // nil with a password
}

// Load reads krb5.conf and the keytab. It does not ask the KDC.
func Load(s *setting.SASL, defaultService string) (*Principal, error) {
	p := &Principal{Password: s.Password}
	if s.Kerberos != nil {
		p.Kerberos = *s.Kerberos
	}
	p.ServiceName = cmp.Or(p.ServiceName, defaultService)
	p.Config = cmp.Or(p.Config, os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf")
	text, err := auth.ReadFile(p.Config)
	if err == nil {
		p.krb5, err = config.NewFromString(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("reading the Kerberos configuration %s: %w", p.Config, err)
	}
	p.Name, p.Realm, _ = strings.Cut(s.User, "@")
	if p.Realm = cmp.Or(p.Realm, p.krb5.LibDefaults.DefaultRealm); p.Realm == "" {
		return nil, fmt.Errorf("%s does not set default_realm: include the realm in the user name, as in %q", p.Config, p.Name+"@REALM")
	}
	if p.Keytab != "" {
		err = p.loadKeytab()
	}
	return p, err
}

func (p *Principal) String() string { return p.Name + "@" + p.Realm }

func (p *Principal) loadKeytab() error {
	content, err := auth.ReadFile(p.Keytab)
	if err != nil {
		return fmt.Errorf("reading the keytab: %w", err)
	}
	p.keys = keytab.New()
	if p.keys.Unmarshal(content) != nil { // the library's error quotes the keys
		return fmt.Errorf("%s is not a valid keytab, or is truncated", p.Keytab)
	}
	var held []string
	for _, entry := range p.keys.Entries {
		held = append(held, strings.Join(entry.Principal.Components, "/")+"@"+entry.Principal.Realm)
	}
	slices.Sort(held)
	if !slices.Contains(held, p.String()) {
		return fmt.Errorf("keytab %s has no key for %s, only for %v: set user to one of those principals", p.Keytab, p, slices.Compact(held))
	}
	return nil
}

// NewClient turns FAST off, because Active Directory does not answer the library's request for it.
func (p *Principal) NewClient() *client.Client {
	if p.keys != nil {
		return client.NewWithKeytab(p.Name, p.Realm, p.keys, p.krb5, client.DisablePAFXFAST(true))
	}
	return client.NewWithPassword(p.Name, p.Realm, string(p.Password), p.krb5, client.DisablePAFXFAST(true))
}
