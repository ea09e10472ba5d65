package kafkaauth

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/IBM/sarama"
	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"forebay/internal/base/setting"
)

// principal is the identity for a Kerberos login, with the files read and the defaults filled in.
type principal struct {
	setting.Kerberos
	name, realm string
	password    setting.Secret
	krb5        *config.Config
	keys        *keytab.Keytab // nil with a password
}

func loadPrincipal(s *setting.SASL) (*principal, error) {
	p := &principal{password: s.Password}
	if s.Kerberos != nil {
		p.Kerberos = *s.Kerberos
	}
	p.ServiceName = cmp.Or(p.ServiceName, "kafka")
	p.Config = cmp.Or(p.Config, os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf")
	text, err := readFile(p.Config)
	if err == nil {
		p.krb5, err = config.NewFromString(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("reading Kerberos' configuration %s: %w", p.Config, err)
	}
	p.name, p.realm, _ = strings.Cut(s.User, "@")
	if p.realm = cmp.Or(p.realm, p.krb5.LibDefaults.DefaultRealm); p.realm == "" {
		return nil, fmt.Errorf("%s has no default_realm: write the user as %q", p.Config, p.name+"@REALM")
	}
	if p.Keytab != "" {
		err = p.loadKeytab()
	}
	return p, err
}

func (p *principal) String() string { return p.name + "@" + p.realm }

func (p *principal) loadKeytab() error {
	content, err := readFile(p.Keytab)
	if err != nil {
		return fmt.Errorf("reading the keytab: %w", err)
	}
	p.keys = keytab.New()
	if p.keys.Unmarshal(content) != nil { // the library's error quotes the keys
		return fmt.Errorf("%s is no keytab, or is cut short", p.Keytab)
	}
	var held []string
	for _, entry := range p.keys.Entries {
		held = append(held, strings.Join(entry.Principal.Components, "/")+"@"+entry.Principal.Realm)
	}
	if slices.Sort(held); !slices.Contains(held, p.String()) {
		return fmt.Errorf("the keytab %s has no key of %s, only of %v: correct the user", p.Keytab, p, slices.Compact(held))
	}
	return nil
}

// newClient turns FAST off, because Active Directory does not answer the library's request for it.
func (p *principal) newClient() *client.Client {
	if p.keys != nil {
		return client.NewWithKeytab(p.name, p.realm, p.keys, p.krb5, client.DisablePAFXFAST(true))
	}
	return client.NewWithPassword(p.name, p.realm, string(p.password), p.krb5, client.DisablePAFXFAST(true))
}

// beginKerberos gets a ticket for a broker. Each login asks the KDC again, so no ticket needs
// renewing.
func beginKerberos(ctx context.Context, s *setting.SASL, address string) (sasl.Session, []byte, error) {
	p, err := loadPrincipal(s)
	if err != nil {
		return nil, nil, err
	}
	user := p.newClient()
	defer user.Destroy() // the session needs only the ticket's key
	session, first, err := kerberos.Auth{Client: user, Service: p.ServiceName}.AsMechanism().Authenticate(ctx, address)
	if err != nil {
		return nil, nil, fmt.Errorf("getting a Kerberos ticket as %s for the service %s at %s: %w", p, p.ServiceName, address, err)
	}
	return session, first, nil
}

func (p *principal) forSarama() sarama.GSSAPIConfig {
	c := sarama.GSSAPIConfig{
		AuthType: sarama.KRB5_USER_AUTH, Username: p.name, Realm: p.realm, Password: string(p.password),
		KerberosConfigPath: p.Config, ServiceName: p.ServiceName, DisablePAFXFAST: true,
	}
	if p.keys != nil {
		c.AuthType, c.KeyTabPath = sarama.KRB5_KEYTAB_AUTH, p.Keytab
	}
	return c
}
