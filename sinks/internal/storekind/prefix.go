package storekind

import (
	"regexp"
	"strings"

	"forebay/internal/base/setting"
)

// Folder returns a prefix with a slash at its end, or "".
func Folder(prefix string) string {
	if prefix == "" {
		return ""
	}
	return strings.TrimSuffix(prefix, "/") + "/"
}

// maxPrefix leaves room for a path and a file's name in the 1,024 bytes of an object's name.
const maxPrefix = 200

var badFolder = regexp.MustCompile(`(^|/)\.{0,2}/|[\x00-\x1f\\]`)

// ValidatePrefixes checks the keys prefix and statePrefix.
func ValidatePrefixes(report setting.Report, prefix, state string) {
	for i, path := range []string{prefix, state} {
		if len(path) > maxPrefix || badFolder.MatchString(Folder(path)) {
			report([]string{"prefix", "statePrefix"}[i], `%q is not a valid folder: expected a relative path of at most %d bytes, such as "raw/clicks"`, path, maxPrefix)
		}
	}
	if state != "" && strings.HasPrefix(Folder(state), Folder(prefix)) {
		report("statePrefix", `%q is inside prefix, where data loaders would read the state objects: use two separate folders, such as "clicks" and "state/clicks"`, state)
	}
}
