package lines

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

// shortened are the escapes that encoding/json writes in a shorter form than we do.
var shortened = strings.NewReplacer(`\\`, `\\`, `\b`, `\u0008`, `\f`, `\u000c`)

// checkString compares a string with the output of encoding/json.
func checkString(t *testing.T, s []byte) {
	t.Helper()
	for _, room := range []int{0, 280, 2*len(s) + 512} {
		checkStringWithRoom(t, s, room)
	}
}

func checkStringWithRoom(t *testing.T, s []byte, room int) {
	t.Helper()
	got, err := appendString(append(make([]byte, 0, room), "before"...), s)
	if !utf8.Valid(s) {
		if !errors.Is(err, ErrNotUTF8) {
			t.Fatalf("%q: got %q, %v, want %v", s, got, err, ErrNotUTF8)
		}
		return
	}
	var want bytes.Buffer
	enc := json.NewEncoder(&want)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(string(s)); err != nil {
		t.Fatal(err)
	}
	if want := "before" + shortened.Replace(strings.TrimSuffix(want.String(), "\n")); err != nil || string(got) != want {
		t.Fatalf("%q: got %q, %v, want %q", s, got, err, want)
	}
}

// The test puts each special byte and its neighbours at each position of a word and of a vector.
func TestStrings(t *testing.T) {
	special := []string{
		"", "\x00", "\b\f\n\r\t", "\x1f", " ", "!", `"`, "#", "[", `\`, "]", `""`, `\"`, "\x7f", "é", "\u2027", "\u2028", "\u2029", "\u202a", "日本", "😀",
		"\x80", "\xbf", "\xe2", "\xe2\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xff",
	}
	for _, filler := range []string{"a", "\x7f", " ", "é", `"`} {
		for before := range 42 {
			for _, behind := range []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 16} {
				for _, s := range special {
					text := strings.Repeat(filler, before) + s + strings.Repeat(filler, behind)
					whole := []byte(`"` + text + "\x00\xff")
					checkString(t, whole[1:1+len(text)])
				}
			}
		}
	}
}

func TestEveryMixOfQuotesInAWord(t *testing.T) {
	const letters = `"\#]`
	var word [8]byte
	for mix := range 1 << (2 * len(word)) {
		for i := range word {
			word[i] = letters[mix>>(2*i)&3]
		}
		checkStringWithRoom(t, bytes.Repeat(word[:], 3), 512) // a vector and a word
	}
}

func TestVectorsStayWithinTheirBuffers(t *testing.T) {
	quotes := bytes.Repeat([]byte(`"`), 128)
	for room := range 100 {
		for length := range 50 {
			buffer := make([]byte, 256)
			written, read := escapeVectors(buffer[:room], quotes[:length])
			if touched := len(bytes.TrimRight(buffer, "\x00")); touched > room || read > length || written != 2*read {
				t.Fatalf("%d bytes into %d: read %d, wrote %d, touched %d", length, room, read, written, touched)
			}
		}
	}
}

func FuzzStrings(f *testing.F) {
	f.Add([]byte("plain, \"quoted\" \x00\x1f\x7f é 日本 😀 \u2028\u2029 \xe2\x80"))
	f.Fuzz(checkString)
}

func BenchmarkStrings(b *testing.B) {
	for name, text := range map[string]string{
		"1024-letters": strings.Repeat("ABCDEFGH", 128),
		"128-letters":  strings.Repeat("ABCDEFGH", 16),
		"6-letters":    "topics",
		"json":         strings.Repeat(`{"id":"0123456789","type":"page.viewed","version":3,"user":{"plan":"standard","country":"DE"}},`, 5),
		"german":       strings.Repeat("Die Größe der schönen Straße ", 20),
		"japanese":     strings.Repeat("日本語の文章です。", 30),
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			s, buf := []byte(text), make([]byte, 0, 8<<10)
			for b.Loop() {
				var err error
				if buf, err = appendString(buf[:0], s); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
