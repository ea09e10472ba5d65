package kafkaauth

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"forebay/internal/base/auth/krb"
	"forebay/internal/base/setting"
)

// defaultService is the first part of the brokers' principals.
const defaultService = "kafka"

// beginKerberos gets a ticket for a broker. Each login asks the KDC again, so no ticket needs
// renewing.
func beginKerberos(ctx context.Context, s *setting.SASL, address string) (sasl.Session, []byte, error) {
	p, err := krb.Load(s, defaultService)
	if err != nil {
		return nil, nil, err
	}
	user := p.NewClient()
	defer user.Destroy() // the session needs only the ticket's key
	session, first, err := kerberos.Auth{Client: user, Service: p.ServiceName}.AsMechanism().Authenticate(ctx, address)
	if err != nil {
		return nil, nil, fmt.Errorf("requesting a Kerberos ticket as %s for service %s at %s: %w", p, p.ServiceName, address, err)
	}
	return session, first, nil
}

func forSarama(p *krb.Principal) sarama.GSSAPIConfig {
	c := sarama.GSSAPIConfig{
		AuthType: sarama.KRB5_USER_AUTH, Username: p.Name, Realm: p.Realm, Password: string(p.Password),
		KerberosConfigPath: p.Config, ServiceName: p.ServiceName, DisablePAFXFAST: true,
	}
	if p.Keytab != "" {
		c.AuthType, c.KeyTabPath = sarama.KRB5_KEYTAB_AUTH, p.Keytab
	}
	return c
}
