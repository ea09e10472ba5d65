package connpool

import (
	"crypto/sha256"
	"fmt"
	"os"

	"forebay/internal/base/setting"
)

// Variant returns a [Request.Variant] for the settings of a connection, and for the current content
// of its certificate files. A path may be empty. The result does not reveal the settings.
func Variant(settings []string, paths ...string) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %q", settings, paths)
	for _, path := range paths {
		if path != "" && setting.IsRegular(path) {
			content, _ := os.ReadFile(path) // dialing reports a file that cannot be read
			fmt.Fprintf(sum, " %x", sha256.Sum256(content))
		}
	}
	return string(sum.Sum(nil))
}
