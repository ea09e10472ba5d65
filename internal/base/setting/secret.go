package setting

import "fmt"

// Secret is a string that is never printed. Each of its text forms is [Redacted].
type Secret string

// Redacted is printed in place of a secret.
const Redacted = "[redacted]"

// String hides the secret from logs.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return Redacted
}

// Format hides the secret from every verb of fmt, including %#v and wrong verbs.
func (s Secret) Format(f fmt.State, verb rune) { fmt.Fprintf(f, fmt.FormatString(f, verb), s.String()) }

// MarshalText hides the secret from encoders.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
