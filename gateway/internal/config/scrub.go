package config

import (
	"cmp"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/base/setting"
)

// minScrubbed is the length of the shortest secret that Scrubber looks for. A shorter secret is
// often a common word, and a reader could guess it from the places where it was blanked.
const minScrubbed = 8

// The password of a URL and its query may both hold a key.
var (
	urlPassword = regexp.MustCompile(`(://[^\s/:@"']*:)[^\s/"']+@`)
	urlQuery    = regexp.MustCompile(`(://[^\s?"']+\?)[^\s"']+`)
)

// Scrubber returns a function that takes secrets out of text that others wrote, such as a server's
// error. It replaces the values of the files' secrets, and the passwords and queries of URLs.
// A file may be nil or incomplete.
func Scrubber(files ...*File) func(string) string {
	var secrets []string
	for _, f := range files {
		if f == nil {
			continue
		}
		secrets = appendSecrets(secrets, reflect.ValueOf(f.Config))
		for key := range f.loaded.secrets {
			if rotated, ok := f.loaded.secrets.Reread(key); ok {
				secrets = append(secrets, string(rotated))
			}
		}
	}
	// A secret may contain another, so the longer one goes first.
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	var pairs []string
	for _, secret := range secrets {
		if len(secret) >= minScrubbed {
			quoted := strconv.Quote(secret)
			pairs = append(pairs, secret, setting.Redacted, quoted[1:len(quoted)-1], setting.Redacted, url.QueryEscape(secret), setting.Redacted)
		}
	}
	values := strings.NewReplacer(pairs...)
	return func(text string) string {
		text = urlPassword.ReplaceAllString(values.Replace(text), "${1}"+setting.Redacted+"@")
		return urlQuery.ReplaceAllString(text, "${1}"+setting.Redacted)
	}
}

// appendSecrets appends every Secret in v.
func appendSecrets(secrets []string, v reflect.Value) []string {
	switch v.Kind() {
	case reflect.String:
		if v.Type() == reflect.TypeFor[Secret]() {
			secrets = append(secrets, v.String())
		}
	case reflect.Pointer, reflect.Interface:
		secrets = appendSecrets(secrets, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() || f.Anonymous {
				secrets = appendSecrets(secrets, v.Field(i))
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			secrets = appendSecrets(secrets, v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			secrets = appendSecrets(secrets, entry.Value())
		}
	}
	return secrets
}
