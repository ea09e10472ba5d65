package config

import (
	"path/filepath"
	"slices"
	"strings"

	"forebay/internal/base/setting"
)

// FileSecrets holds the secrets that came wholly or partly from regular files, by their keys. Nil
// holds none. Nobody changes it after Load, so several goroutines may use it.
type FileSecrets map[string][]SecretPart

// SecretPart is a piece of a secret: literal text, or what one reference gave.
type SecretPart struct {
	// Text is the value at the start.
	Text Secret
	// Path is the file to read again. It is "" for literal text, a variable and a pipe.
	Path string
}

// Reread puts a secret together from what its files hold now. It returns false if the secret came
// from no regular file, or if one of its files cannot be read. A file that has become empty counts
// as unreadable, because somebody is probably writing it.
func (s FileSecrets) Reread(key string) (Secret, bool) {
	parts, ok := s[key]
	var fresh strings.Builder
	for _, part := range parts {
		text := string(part.Text)
		if part.Path != "" {
			if !setting.IsRegular(part.Path) {
				return "", false
			}
			content, err := readFile(part.Path, maxFile)
			if text = referredText(content); err != nil || (text == "" && part.Text != "") {
				return "", false
			}
		}
		fresh.WriteString(text)
	}
	return Secret(fresh.String()), ok
}

// under returns the secrets of a table, by keys that are relative to it.
func (s FileSecrets) under(table string) FileSecrets {
	var found FileSecrets
	for key, parts := range s {
		if relative, ok := strings.CutPrefix(key, table+"."); ok {
			if found == nil {
				found = FileSecrets{}
			}
			found[relative] = parts
		}
	}
	return found
}

// CurrentSecret reads the secret of a key again if it came from a file. Otherwise, or if the file
// cannot be read, it returns loaded.
func (f *File) CurrentSecret(key string, loaded Secret) string {
	if fresh, ok := f.loaded.secrets.Reread(key); ok {
		return string(fresh)
	}
	return string(loaded)
}

// noteSecret remembers how a secret is put together, if it names a regular file. All its
// references have been resolved without a problem, so no file is read here.
func (d *decoder) noteSecret(key, text string) {
	if d.expandedBytes > maxExpanded {
		return // the references were not resolved
	}
	var parts []SecretPart
	end := 0
	for _, at := range reference.FindAllStringSubmatchIndex(text, -1) {
		referred := SecretPart{Text: Secret(d.resolve(key, text[at[0]:at[1]]))}
		if kind, name := text[at[2]:at[3]], text[at[4]:at[5]]; kind == "file" {
			referred.Path = d.markSecret(find(name, d.dir, "."))
		}
		parts = append(parts, SecretPart{Text: Secret(text[end:at[0]])}, referred)
		end = at[1]
	}
	if slices.ContainsFunc(parts, func(p SecretPart) bool { return p.Path != "" }) {
		d.secrets[key] = append(parts, SecretPart{Text: Secret(text[end:])})
	}
}

// markSecret notes that a file holds a secret. It returns the path under which the file can be
// read again, or "". Links stay in the path, because Kubernetes renews a secret by replacing one.
func (d *decoder) markSecret(path string) string {
	file := d.files[path]
	file.secret = true
	d.files[path] = file
	if !file.regular {
		return ""
	}
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return path
}
