package httpin

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// signatureAge is how far a signed time may be from the clock. The libraries of Stripe and of
// Standard Webhooks allow the same age.
const signatureAge = 5 * time.Minute

// SignatureScheme says what a sender signs with HMAC-SHA256, and how it writes the result.
type SignatureScheme uint8

// The schemes.
const (
	// SignedBody signs the body. The header is hex or base64, and may begin with "sha256=".
	SignedBody SignatureScheme = iota
	// SignedStripe signs "TIME.BODY". The header is "t=TIME,v1=HEX", with any number of v1.
	SignedStripe
	// SignedStandard is Standard Webhooks. It signs "ID.TIME.BODY", from the headers Webhook-Id
	// and Webhook-Timestamp. The header lists "v1,BASE64", with spaces between.
	SignedStandard
)

// Signature says how webhooks prove themselves.
type Signature struct {
	Scheme SignatureScheme
	// Header names the header that has the signature.
	Header string
	// Keys lists the keys of the HMAC. Any of them will do.
	Keys [][]byte
}

// claim is what the headers of a signed request say.
type claim struct {
	// prefix is signed before the body. It includes seconds, the Unix time of the signing.
	prefix, seconds string
	sums            [][]byte
}

// add takes a sum in hex or base64, which differ in length. It ignores any other text.
func (c *claim) add(text string) {
	decode := base64.StdEncoding.DecodeString
	if len(text) == hex.EncodedLen(sha256.Size) {
		decode = hex.DecodeString
	}
	if sum, err := decode(text); err == nil && len(sum) == sha256.Size {
		c.sums = append(c.sums, sum)
	}
}

func (s *Signature) claimOf(header http.Header) (c claim) {
	text := header.Get(s.Header)
	switch s.Scheme {
	case SignedBody:
		c.add(strings.TrimPrefix(text, "sha256="))
	case SignedStripe:
		for item := range strings.SplitSeq(text, ",") {
			switch name, value, _ := strings.Cut(item, "="); name {
			case "t":
				c.seconds = value
			case "v1":
				c.add(value)
			}
		}
		c.prefix = c.seconds + "."
	case SignedStandard:
		for item := range strings.FieldsSeq(text) {
			if value, ok := strings.CutPrefix(item, "v1,"); ok {
				c.add(value)
			}
		}
		c.seconds = header.Get("Webhook-Timestamp")
		c.prefix = header.Get("Webhook-Id") + "." + c.seconds + "."
	}
	return c
}

// verify checks the signature of a body as it has arrived, before any decompression.
func (s *Signature) verify(header http.Header, body []byte, now time.Time) *refusal {
	c, timed := s.claimOf(header), s.Scheme != SignedBody
	seconds, err := strconv.ParseInt(c.seconds, 10, 64)
	if len(c.sums) == 0 || (timed && err != nil) {
		return refuse(http.StatusUnauthorized, "cannot parse the signature in the %s header: check the receiver's signature.scheme", s.Header)
	}
	signedWith := func(key []byte) bool {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(c.prefix))
		mac.Write(body)
		wanted := mac.Sum(nil)
		return slices.ContainsFunc(c.sums, func(sum []byte) bool { return hmac.Equal(sum, wanted) })
	}
	if !slices.ContainsFunc(s.Keys, signedWith) {
		return refuse(http.StatusUnauthorized, "the signature in the %s header does not match: configure the client with one of the receiver's signature.secrets, "+
			"and make sure that no proxy modifies the body", s.Header)
	}
	if off := now.Sub(time.Unix(seconds, 0)).Abs(); timed && off > signatureAge {
		return refuse(http.StatusUnauthorized, "the signature's timestamp differs from this node's clock by %s, and the limit is %s: check both clocks", off.Round(time.Second), signatureAge)
	}
	return nil
}
