package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/setting"
)

// ErrInvalid is wrapped by every error about the content of a configuration.
var ErrInvalid = errors.New("invalid configuration")

// Problem is one thing wrong with a configuration.
type Problem struct {
	File string
	// Line counts from 1. It is 0 for a problem of the whole file.
	Line    int
	Key     string
	Message string
	// Allowed lists the key's values, if the problem is a value outside of a fixed list.
	Allowed []string
	// NoColumns is true if the sink only lacks its mapping's columns.
	NoColumns bool
	// missing says that the file lacks a required key. unknown says that no version has the key.
	missing, unknown bool
}

// String returns "file:line: key: message".
func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d", p.Line)
	}
	if p.Key != "" {
		b.WriteString(": " + p.Key)
	}
	return b.String() + ": " + p.Message
}

// Problems is everything wrong with a configuration, in the order of the file.
type Problems []Problem

// maxProblems bounds the problems that are reported. The search stops soon after it.
const maxProblems = 200

func (p Problems) Error() string {
	var lines []string
	for _, problem := range p[:min(len(p), maxProblems)] {
		lines = append(lines, problem.String())
	}
	if len(p) > maxProblems {
		lines = append(lines, fmt.Sprintf("%s: too many problems; only the first %d are shown", p[0].File, maxProblems))
	}
	return strings.Join(lines, "\n")
}

// Unwrap makes errors.Is(err, ErrInvalid) true.
func (p Problems) Unwrap() error { return ErrInvalid }

func (p Problems) sort() {
	slices.SortStableFunc(p, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
}

// source knows the line of each key, and collects the problems of a file.
type source struct {
	file     string
	lines    map[string]int
	problems Problems
}

// add records a problem of a key such as "wal.maxBytes". If the file lacks the key, the problem
// gets the line of the nearest enclosing table.
func (s *source) add(key, format string, args ...any) {
	if s.full() {
		return
	}
	line := 0
	for at := key; at != "" && line == 0; {
		line = s.lines[at]
		at = parent(at)
	}
	s.problems = append(s.problems, Problem{
		File: s.file, Line: line, Key: key, Message: fmt.Sprintf(format, args...),
		Allowed: wordsAmong(args), NoColumns: cites(args, setting.ErrNoColumns),
		missing: cites(args, setting.ErrRequired), unknown: cites(args, errUnknownKey),
	})
}

// wordsAmong returns the list of allowed values among a message's arguments, or nil.
func wordsAmong(args []any) []string {
	for _, arg := range args {
		if words, ok := arg.(setting.Words); ok {
			return words
		}
	}
	return nil
}

// cites tells whether one of a message's arguments is the error target.
func cites(args []any, target error) bool {
	return slices.ContainsFunc(args, func(arg any) bool {
		err, ok := arg.(error)
		return ok && errors.Is(err, target)
	})
}

func (s *source) full() bool { return len(s.problems) > maxProblems }

// errUnknownKey is the problem of a key that no version has.
var errUnknownKey = errors.New("unknown key")

// addUnlessFollows adds the found problems, except those that follow from a recorded one:
//   - problems of the same key, of a table around it, or of a key within it,
//   - a missing required key beside an unknown key, which may be its misspelling.
func (s *source) addUnlessFollows(found Problems) {
	noted := s.problems
	follows := func(p Problem) bool {
		return slices.ContainsFunc(noted, func(n Problem) bool {
			return n.Key == p.Key || beneath(n.Key, p.Key) || beneath(p.Key, n.Key) ||
				(parent(n.Key) == parent(p.Key) && n.unknown && p.missing)
		})
	}
	for _, p := range found {
		if !follows(p) {
			s.problems = append(s.problems, p)
		}
	}
}

// beneath tells whether a key lies somewhere in a table or list.
func beneath(key, table string) bool {
	rest, ok := strings.CutPrefix(key, table)
	return ok && rest != "" && (rest[0] == '.' || rest[0] == '[')
}

func parent(key string) string {
	if i := strings.LastIndexAny(key, ".["); i >= 0 {
		return key[:i]
	}
	return ""
}

func (s *source) err() error {
	if len(s.problems) == 0 {
		return nil
	}
	s.problems.sort()
	return s.problems
}
