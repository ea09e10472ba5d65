package dburl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Param is one parameter of a URL.
type Param struct {
	// Key is the name after [Fold].
	Key, Value string

	name          string
	number        int
	afterPassword bool
}

var separators = strings.NewReplacer("-", "", "_", "")

// Fold gives sslMode, ssl-mode and ssl_mode one spelling: sslmode.
func Fold(name string) string { return strings.ToLower(separators.Replace(name)) }

// Among tells whether a list, separated by white space, has a name in any spelling.
func Among(name, list string) bool { return slices.Contains(strings.Fields(Fold(list)), Fold(name)) }

// Refuse names a known parameter. why completes the sentence.
func (p Param) Refuse(why string) error { return fmt.Errorf("the parameter %s %s", p.name, why) }

// Unknown refuses a parameter that the sink does not know. After a password it gives no name,
// because the name may be the rest of a password with an &.
func (p Param) Unknown() error {
	if p.afterPassword {
		return fmt.Errorf("parameter number %d is unknown, or is part of the preceding password: remove the parameter, or move the password to the password setting", p.number)
	}
	return p.Refuse("is unknown: correct or remove it")
}

// Bool reads a switch. A name without a value is true.
func (p Param) Bool() (bool, error) {
	switch strings.ToLower(p.Value) {
	case "", "true", "yes", "1":
		return true, nil
	case "false", "no", "0":
		return false, nil
	}
	return false, p.Refuse("must be true or false")
}

// OnlyOff refuses a switch that is on.
func (p Param) OnlyOff(why string) error {
	on, err := p.Bool()
	if on {
		return p.Refuse(why)
	}
	return err
}

// Count reads a whole number from 0 on.
func (p Param) Count() (int, error) {
	n, err := strconv.ParseUint(p.Value, 10, 31)
	if err != nil {
		return 0, p.Refuse("must be a non-negative integer")
	}
	return int(n), nil
}

// Mode says how much a connection asks of TLS. A greater mode asks more.
type Mode int

// The modes, with libpq's names.
const (
	Unset Mode = iota
	Disable
	Allow
	Prefer
	Require
	VerifyCA
	VerifyFull
)

var modeNames = []string{"", "disable", "allow", "prefer", "require", "verify-ca", "verify-full"}

func (m Mode) String() string { return modeNames[m] }

// ModeOf returns the mode of one of libpq's names, or else Unset.
func ModeOf(name string) Mode { return Mode(max(0, slices.Index(modeNames, name))) }

// Covers fails if m, the value of the key sslmode, asks less than the URL does.
func (m Mode) Covers(ofURL Mode) error {
	if m != Unset && m < ofURL {
		return fmt.Errorf("is %q, but dsn requires the stricter mode %q: specify the mode in only one place", m, ofURL)
	}
	return nil
}
