package config

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"
)

// smallest describes a whole configuration in one line, for a message.
func (l kindList) smallest() string {
	return `a minimal configuration has the lines node.dataDir = "data", receiver.kafka.brokers = ["localhost:9092"], ` +
		fmt.Sprintf(`receiver.kafka.topics = ["clicks"] and sinks.files.%s.%s = "out"`, l[0].Name, l[0].Defaults().Place().Key)
}

var (
	yamlLine    = regexp.MustCompile(`^(---|- |[\w.-]+:(\s|$))`)
	bareValue   = regexp.MustCompile(`^[\w.-]+\s*=\s*[^\s"'\[{]`)
	tableLine   = regexp.MustCompile(`(?m)^\s*\[[\w.]+\]`)
	bareRef     = regexp.MustCompile(`[=\[,]\s*\$\{`)
	windowsPath = regexp.MustCompile(`"[^"]*\\[^"]*"`)
)

// foreignFormat guesses the format of a text that does not parse. It returns "" if the text seems
// meant as TOML. line is the line at which parsing failed.
func foreignFormat(path string, text []byte, line string) string {
	begins := func(s string) bool { return bytes.HasPrefix(bytes.TrimSpace(text), []byte(s)) }
	ext, tables := strings.ToLower(filepath.Ext(path)), tableLine.Match(text)
	switch {
	case begins("{"):
		return "JSON"
	case begins("<"):
		return "XML"
	case tables:
		return ""
	case ext == ".yaml" || ext == ".yml" || yamlLine.MatchString(line):
		return "YAML"
	case ext == ".properties" || bareValue.MatchString(line):
		return "a .properties file"
	}
	return ""
}

// syntaxMessage says why a line does not parse, with advice for the common causes. It never quotes
// the line, which may hold a password.
func syntaxMessage(kinds kindList, path string, text []byte, number int, parser string) string {
	line := ""
	if lines := bytes.Split(text, []byte("\n")); number >= 1 && number <= len(lines) {
		line = string(bytes.TrimSpace(lines[number-1]))
	}
	if bytes.IndexByte(text, 0) >= 0 || !utf8.ValidString(line) {
		return "the file is not valid UTF-8 text: save it as UTF-8"
	}
	if format := foreignFormat(path, text, line); format != "" {
		return fmt.Sprintf("this looks like %s, but the configuration file must be TOML: %s", format, kinds.smallest())
	}
	hint := ""
	switch {
	case strings.HasPrefix(parser, "key ") || strings.HasPrefix(parser, "table "): // defined twice
	case strings.ContainsAny(line, "“”‘’„"):
		hint = `use straight quotes (") instead of typographic quotes`
	case strings.ContainsAny(line, "\u00a0\u200b\ufeff"):
		hint = "the line contains an invisible character, such as a no-break space: retype the line"
	case strings.Contains(string(text), "\r") && !strings.Contains(string(text), "\n"):
		hint = "save the file with LF or CRLF line endings"
	case bareRef.MatchString(line):
		hint = `a reference must be quoted, even for a number or a list: "${env:NAME}"`
	case strings.Contains(parser, "escape") && windowsPath.MatchString(line):
		hint = "use single quotes around text that contains a backslash: 'a\\b'"
	case yamlLine.MatchString(line):
		hint = `use an equals sign: key = "value"`
	case bareValue.MatchString(line):
		hint = `put text, sizes and durations in quotes: key = "5s"`
	case strings.HasPrefix(line, "```"):
		hint = "remove the Markdown code fence around the configuration"
	case strings.HasPrefix(line, "//") || strings.HasPrefix(line, ";"):
		hint = "TOML comments start with #"
	}
	if hint == "" {
		return parser
	}
	return parser + "; " + hint
}
