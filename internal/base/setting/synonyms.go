package setting

import "slices"

// Synonym returns the other word for an end of a topic or of the log, or "".
func Synonym(word string) string {
	return map[string]string{"earliest": "oldest", "oldest": "earliest", "latest": "newest", "newest": "latest"}[word]
}

// Canonical returns the one of words whose [Synonym] is text. Any other text stays as it is.
func Canonical(text string, words ...string) string {
	if other := Synonym(text); slices.Contains(words, other) {
		return other
	}
	return text
}
