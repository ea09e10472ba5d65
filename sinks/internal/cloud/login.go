package cloud

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// LoginTimeout bounds the fetching of a token.
const LoginTimeout = 15 * time.Second

// LoginFailed puts the error of a cloud's library on one line, without its horizontal rules.
func LoginFailed(at, advice string, err error) error {
	words := slices.DeleteFunc(strings.Fields(err.Error()), func(word string) bool { return strings.HasPrefix(word, "---") })
	return fmt.Errorf("authentication with %s failed: %s (%s)", at, advice, strings.Join(words, " "))
}
