package httpin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"time"
)

// authorize refuses web pages, and clients with neither a token nor a valid signature. It reads
// the body of a signed request, so that no other answer tells a stranger about the receiver.
func authorize(r *http.Request, settings *Settings, memory *share) *refusal {
	// A browser sends Origin with every POST. The receiver serves no page, so each origin is
	// foreign, even one whose name resolves to this listener.
	if _, page := r.Header["Origin"]; page {
		return refuse(http.StatusForbidden, "requests from web pages are not allowed: send records from a program, without an Origin header")
	}
	const noToken = "the token is missing or invalid: send one of the receiver's tokens as Authorization: Bearer TOKEN, or as the password for Basic authentication"
	tokens, signature := settings.Tokens, settings.Signature
	switch {
	case len(tokens) == 0 && signature == nil, hasToken(r, tokens):
		return nil
	case signature == nil:
		return refuse(http.StatusUnauthorized, noToken)
	case r.Header.Get(signature.Header) != "":
		now := time.Now() // a slow body does not age the signature
		body, refused := memory.receive(r, settings.MaxBodyBytes)
		if refused != nil {
			return refused
		}
		return signature.verify(r.Header, body, now)
	case len(tokens) > 0:
		return refuse(http.StatusUnauthorized, "the %s header is missing, and %s", signature.Header, noToken)
	}
	return refuse(http.StatusUnauthorized, "the %s header is missing: configure the client to sign requests with one of the receiver's signature.secrets", signature.Header)
}

// hasToken tells whether one of the tokens is the bearer token, or the Basic password of any user.
func hasToken(r *http.Request, tokens []string) bool {
	_, token, basic := r.BasicAuth()
	if !basic {
		var scheme string
		if scheme, token, _ = strings.Cut(r.Header.Get("Authorization"), " "); !strings.EqualFold(scheme, "Bearer") {
			return false
		}
	}
	given, match := sha256.Sum256([]byte(strings.TrimSpace(token))), 0
	for _, t := range tokens {
		wanted := sha256.Sum256([]byte(t))
		match |= subtle.ConstantTimeCompare(given[:], wanted[:])
	}
	return match == 1
}
