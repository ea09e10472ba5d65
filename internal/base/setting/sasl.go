package setting

import (
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// The values of SASL.Mechanism.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
	AWSMSKIAM   = "AWS_MSK_IAM"
)

// SASL is the table sasl of a Kafka client. Package kafkaauth logs in with it.
type SASL struct {
	// Mechanism is PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM.
	Mechanism string `toml:"mechanism"`
	// User is the principal for GSSAPI. Without "@REALM" it is in the default realm.
	User     string    `toml:"user"`
	Password Secret    `toml:"password"`
	OAuth    *OAuth    `toml:"oauth"`
	Kerberos *Kerberos `toml:"kerberos"`
	AWS      *AWS      `toml:"aws"`
}

// OAuth is the table oauth of any client. Tokens come from TokenURL or from TokenFile.
// The tag only:"sasl.oauth" marks the keys that no other table has.
type OAuth struct {
	// TokenURL gives tokens for client credentials (RFC 6749, section 4.4).
	TokenURL     string   `toml:"tokenURL,omitempty"`
	ClientID     string   `toml:"clientID"`
	ClientSecret Secret   `toml:"clientSecret"`
	Scopes       []string `toml:"scopes,omitempty"`
	// Audience is a parameter of the request that some token servers require.
	Audience string `toml:"audience,omitempty"`
	// CA holds the authorities of the token server. "" means the system's.
	CA string `toml:"ca,omitempty" file:"pem"`
	// TokenFile holds a token that another program renews.
	TokenFile string `toml:"tokenFile,omitempty" file:"other" only:"sasl.oauth"`
	// Extensions go to the broker with the token (KIP-342).
	Extensions map[string]string `toml:"extensions,omitempty" only:"sasl.oauth"`
}

// Kerberos is the table sasl.kerberos. It may be left out with a password.
type Kerberos struct {
	Keytab string `toml:"keytab" file:"other"`
	// ServiceName is the first part of the brokers' principals. "" means "kafka".
	ServiceName string `toml:"serviceName"`
	// Config is the path of krb5.conf. "" means $KRB5_CONFIG, or else /etc/krb5.conf.
	Config string `toml:"config" file:"other"`
}

// AWS is the table sasl.aws, and most of sigv4. Without keys, the AWS SDK's default chain applies.
type AWS struct {
	Region       string `toml:"region"`
	Profile      string `toml:"profile"`
	AccessKey    string `toml:"accessKey"`
	SecretKey    Secret `toml:"secretKey"`
	SessionToken Secret `toml:"sessionToken"`
	// RoleARN is a role to assume with those credentials.
	RoleARN string `toml:"roleARN"`
	// ExternalID is what the trust policy of that role asks for.
	ExternalID Secret `toml:"externalId,omitempty" since:"0.5"`
}

// Validate checks the table. A nil table is valid.
func (s *SASL) Validate(report Report) {
	if s == nil {
		return
	}
	OneOf(report, "mechanism", s.Mechanism, Plain, ScramSHA256, ScramSHA512, OAuthBearer, GSSAPI, AWSMSKIAM)
	only := func(key string, given bool, mechanism string) {
		if given && s.Mechanism != mechanism {
			report(key, "applies only to mechanism = %q", mechanism)
		}
	}
	only("oauth", s.OAuth != nil, OAuthBearer)
	only("kerberos", s.Kerberos != nil, GSSAPI)
	only("aws", s.AWS != nil, AWSMSKIAM)
	switch s.Mechanism {
	case OAuthBearer:
		s.refuseUser(report, "oauth")
		s.OAuth.validate(report.Under("oauth"))
	case AWSMSKIAM:
		s.refuseUser(report, "aws")
		s.AWS.Validate(report.Under("aws"))
	case GSSAPI:
		Required(report, "user", s.User, `"forebay@EXAMPLE.COM"`)
		if keytab := s.Kerberos != nil && s.Kerberos.Keytab != ""; keytab == (s.Password != "") {
			report("", "GSSAPI requires either kerberos.keytab or password, but not both")
		}
	default:
		Required(report, "user", s.User, `"forebay"`)
		Required(report, "password", s.Password, `"${env:KAFKA_PASSWORD}"`)
	}
}

func (s *SASL) refuseUser(report Report, table string) {
	if s.User != "" || s.Password != "" {
		report("", "%s does not use user or password: remove them, and configure the credentials in the %s table", s.Mechanism, table)
	}
}

// These are the forms that RFC 7628, section 3.1, allows for an extension.
var (
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[\x21-\x7e \t\r\n]+$`)
)

func (o *OAuth) validate(report Report) {
	if o == nil || (o.TokenURL == "") == (o.TokenFile == "") {
		report("", "requires either tokenURL (with clientID and clientSecret) or tokenFile, but not both")
		return
	}
	for _, name := range slices.Sorted(maps.Keys(o.Extensions)) {
		if name == "auth" || !extensionName.MatchString(name) || !extensionValue.MatchString(o.Extensions[name]) {
			report("extensions", `invalid extension %q: the name must consist of letters and cannot be "auth", and the value must be ASCII text`, name)
		}
	}
	if o.TokenFile != "" {
		if o.ClientID != "" || o.ClientSecret != "" || len(o.Scopes) > 0 || o.Audience != "" || o.CA != "" {
			report("tokenFile", "cannot be combined with clientID, clientSecret, scopes, audience or ca, which apply only to tokenURL")
		}
		return
	}
	o.ValidateClient(report)
}

// ValidateClient checks the keys of a login by client credentials. TokenURL may be empty.
func (o *OAuth) ValidateClient(report Report) {
	switch u, err := url.Parse(o.TokenURL); {
	case o.TokenURL == "":
	case err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http"):
		report("tokenURL", `must be a URL such as "https://login.example.com/oauth2/token"`)
	case u.User != nil:
		report("tokenURL", "must not contain credentials: set clientID and clientSecret instead")
	}
	Required(report, "clientID", o.ClientID, `"forebay"`)
	Required(report, "clientSecret", o.ClientSecret, `"${env:CLIENT_SECRET}"`)
}

// Validate checks the table. A nil table lacks its region.
func (a *AWS) Validate(report Report) {
	if a == nil {
		a = &AWS{}
	}
	Required(report, "region", a.Region, `"eu-central-1"`)
	switch keys := a.AccessKey != ""; {
	case keys != (a.SecretKey != ""):
		report("", "accessKey and secretKey must be set together")
	case !keys && a.SessionToken != "":
		report("sessionToken", "requires accessKey and secretKey")
	case keys && a.Profile != "":
		report("profile", "cannot be combined with accessKey: remove one of them")
	}
	if a.ExternalID != "" && a.RoleARN == "" {
		report("externalId", "requires roleARN")
	}
	if a.RoleARN != "" && !strings.HasPrefix(a.RoleARN, "arn:") {
		report("roleARN", `must be an ARN such as "arn:aws:iam::123456789012:role/forebay"`)
	}
}

// WarnOfTokens reports a token or a client's secret that would travel in clear text. encrypted
// tells whether the brokers are reached by TLS. A nil table is fine.
func (s *SASL) WarnOfTokens(encrypted bool, report Report) {
	if s == nil {
		return
	}
	if !encrypted && (s.Mechanism == OAuthBearer || s.Mechanism == AWSMSKIAM) {
		report("", "the token would be sent in clear text, because %s is used without TLS: add a tls table next to the sasl table", s.Mechanism)
	}
	if s.OAuth == nil {
		return
	}
	u, err := url.Parse(s.OAuth.TokenURL)
	if err == nil && u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		report("oauth.tokenURL", "the client secret would be sent in clear text: use an https URL")
	}
}

// Renewed returns a copy of the table with the latest secrets. The callback fresh gets each
// secret's key, relative to the table, and its original value. A nil table gives nil.
func (s *SASL) Renewed(fresh func(key string, loaded Secret) string) *SASL {
	if s == nil {
		return nil
	}
	renew := func(key string, secret *Secret) { *secret = Secret(fresh(key, *secret)) }
	now := *s
	renew("password", &now.Password)
	if s.OAuth != nil {
		now.OAuth = new(*s.OAuth)
		renew("oauth.clientSecret", &now.OAuth.ClientSecret)
	}
	if s.AWS != nil {
		now.AWS = new(*s.AWS)
		renew("aws.secretKey", &now.AWS.SecretKey)
		renew("aws.sessionToken", &now.AWS.SessionToken)
		renew("aws.externalId", &now.AWS.ExternalID)
	}
	return &now
}
