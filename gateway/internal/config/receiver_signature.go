package config

import (
	"encoding/base64"
	"regexp"
	"strings"

	"forebay/internal/base/setting"
)

// SignatureScheme names the way in which a sender signs its webhooks.
type SignatureScheme string

// The schemes.
const (
	SchemeGitHub   SignatureScheme = "github"
	SchemeShopify  SignatureScheme = "shopify"
	SchemeStripe   SignatureScheme = "stripe"
	SchemeStandard SignatureScheme = "standard-webhooks"
	SchemeHMAC     SignatureScheme = "hmac-sha256"
)

// Signature is the table [receivers.NAME.http.signature].
type Signature struct {
	// Scheme is the sender's way of signing.
	Scheme SignatureScheme `toml:"scheme"`
	// Header has the signature of the scheme hmac-sha256. The other schemes fix their own.
	Header string `toml:"header"`
	// Secrets lists the secrets as the sender shows them. Any of them will do.
	Secrets []Secret `toml:"secrets"`
}

// Key returns the HMAC key that a secret stands for. It is empty if the secret is not valid.
func (s *Signature) Key(secret Secret) []byte {
	if s.Scheme != SchemeStandard {
		return []byte(secret)
	}
	text := strings.TrimRight(strings.TrimPrefix(string(secret), "whsec_"), "=")
	key, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	return key
}

var signatureHeader = regexp.MustCompile(`^[\w.-]+$`)

// validate reports keys relative to the table.
func (s *Signature) validate(report Report) {
	setting.OneOf(report, "scheme", s.Scheme, SchemeGitHub, SchemeShopify, SchemeStripe, SchemeStandard, SchemeHMAC)
	if s.Scheme == SchemeHMAC && !signatureHeader.MatchString(s.Header) {
		report("header", `must be the name of the header that carries the signature, such as "X-Signature"`)
	} else if s.Scheme != SchemeHMAC && s.Header != "" {
		report("header", "applies only to scheme %q, because the other schemes use a fixed header", SchemeHMAC)
	}
	if len(s.Secrets) == 0 {
		report("secrets", `%v, such as ["${env:WEBHOOK_SECRET}"]`, setting.ErrRequired)
	}
	for i, secret := range s.Secrets {
		if secret == "" {
			report("secrets", "secret %d is empty, so anyone could forge a signature", i+1)
		} else if len(s.Key(secret)) == 0 {
			report("secrets", "secret %d must be whsec_ followed by base64: copy it exactly as the sender displays it", i+1)
		}
	}
}
