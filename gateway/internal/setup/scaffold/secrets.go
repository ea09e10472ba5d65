package scaffold

import (
	"net/url"
	"regexp"

	"forebay/gateway/internal/setup/tomldoc"
)

var (
	// withPassword splits SCHEME://USER:PASSWORD@REST.
	withPassword = regexp.MustCompile(`^([^/]*//[^:/?]*):([^/?]+)(@[^@]*)$`)
	reference    = regexp.MustCompile(`\$\{(env|file):[^}]*\}`)
	suspicious   = regexp.MustCompile(`(?i)//[^/?]*:.+@|(password|pwd)\d?=[^&]`)
)

// mayHoldPassword errs towards true. A reference of the configuration is no password.
func mayHoldPassword(address string) bool {
	return suspicious.MatchString(reference.ReplaceAllString(address, ""))
}

// cutPassword takes the password out of a URL's authority, and decodes it.
func cutPassword(address string) (public, password string, found bool) {
	parts := withPassword.FindStringSubmatch(address)
	if parts == nil {
		return address, "", false
	}
	password, err := url.PathUnescape(parts[2])
	return parts[1] + parts[3], password, err == nil
}

func secret(name, value string) file {
	return file{path: name, data: []byte(value + "\n"), mode: 0o600}
}

// reference returns a key that takes its value from the file, beside the configuration.
func (f file) reference(key string) tomldoc.Entry { return tomldoc.Text(key, "${file:"+f.path+"}") }
