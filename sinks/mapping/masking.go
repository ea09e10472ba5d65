package mapping

import (
	"crypto/sha256"
	"encoding/hex"

	"forebay/sinks/mapping/internal/notation"
)

// sha256 implements sha256(text).
func (lib textLibrary) sha256(a ...any) (any, error) {
	r := lib.run
	if a[0] == nil {
		return r.gotNil("sha256", "text")
	}
	s, err := r.asText("sha256", a[0])
	if err == nil {
		err = r.account.PayBytes(hex.EncodedLen(sha256.Size))
	}
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	var block [512]byte // a long text is not copied as a whole
	for s != "" {
		n := copy(block[:], s)
		hash.Write(block[:n])
		s = s[n:]
	}
	return hex.EncodeToString(hash.Sum(block[:0])), nil
}

// replaceRegex implements replaceRegex(text, pattern, replacement). The guard has replaced the
// pattern with its compiled form.
func (lib textLibrary) replaceRegex(a ...any) (any, error) {
	r := lib.run
	if a[0] == nil {
		return r.gotNil("replaceRegex", "text")
	}
	text, err := r.asText("replaceRegex", a[0])
	if err != nil {
		return nil, err
	}
	p, ok := a[1].(*notation.Pattern)
	if !ok {
		return nil, notation.ErrPatternNotLiteral
	}
	replacement := a[2].(string)
	result, err := p.ReplaceAll(text, replacement, &r.account)
	if err != nil {
		return nil, err
	}
	return result, nil
}
