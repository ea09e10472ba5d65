package hint

import (
	"regexp"
	"slices"
	"strings"
)

// Word quotes text so that a shell passes it on unchanged, as one argument.
func Word(text string) string {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("/._-+=:,@%", r)
	}
	if text != "" && strings.IndexFunc(text, func(r rune) bool { return !plain(r) }) < 0 {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Command writes a command for a message, in backquotes. If an argument begins with a dash, the
// arguments come last, after "--". Otherwise the program would take it for a flag.
func Command(name string, args []string, flags ...string) string {
	var words []string
	for _, arg := range args {
		words = append(words, Word(arg))
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(flags, []string{"--"}, words)
	} else {
		words = append(words, flags...)
	}
	return "`forebay " + name + " " + strings.Join(words, " ") + "`"
}

// command matches a command that a message names in backquotes. The package that writes such a
// message knows neither the configuration's path nor the node's address. The code that shows the
// message has this package add them.
var command = regexp.MustCompile("`forebay [^`]+`")

// NamesCommand tells whether a text names a command.
func NamesCommand(text string) bool { return strings.Contains(text, "`forebay ") }

// WithoutCommands removes the commands from a text. Two nodes complete one message differently.
func WithoutCommands(text string) string { return command.ReplaceAllString(text, "") }

// complete adds missing flags to each command that a text names. The callback lacks gets a
// command's words up to any "--", and returns the missing flags or "". The flags go before the
// "--". They replace the placeholder "-c FILE", if there is one.
func complete(text string, lacks func(words []string) string) string {
	if !NamesCommand(text) {
		return text
	}
	return command.ReplaceAllStringFunc(text, func(found string) string {
		line := strings.ReplaceAll(strings.Trim(found, "`"), " -c FILE", "")
		line, args, dashed := strings.Cut(line, " -- ")
		words := strings.Fields(line)[1:]
		if len(words) == 0 { // the text came from a quoted record
			return found
		}
		more := lacks(words)
		if more == "" {
			return found
		}
		if dashed {
			more += " -- " + args
		}
		return "`" + line + " " + more + "`"
	})
}

// offline tells whether a command works on a node's disk. Such a command needs the configuration.
func offline(words []string) bool {
	if words[0] == "operator" && len(words) > 1 {
		return words[1] == "recover" || words[1] == "adopt"
	}
	if len(words) > 1 && ((words[0] == "sinks" && words[1] == "ddl") || words[0] == "mapping") {
		return true
	}
	return slices.Contains([]string{"wal", "replay", "audit"}, words[0])
}

// showsConfig recognizes the command that asks no node if it gets -c.
func showsConfig(words []string) bool {
	return len(words) > 1 && words[0] == "config" && words[1] == "show"
}

// places tells whether a command already has a flag that locates the node or its data directory.
func places(words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return slices.Contains([]string{"-c", "--config", "--data-dir", "--addr"}, name)
	})
}
