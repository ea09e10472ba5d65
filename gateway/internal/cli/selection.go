package cli

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/hint"
)

// patternHelp is the paragraph about patterns in the help of each command that accepts them.
const patternHelp = `A pattern such as 'shop_*' selects every configured sink whose name matches it.
Quote the pattern, so that your shell does not expand it.`

// sinkSelection is the set of sinks on which one command acts.
type sinkSelection struct {
	// words has the names and patterns as they were typed. If it is empty, codes selects the sinks
	// by their problems.
	words, codes []string
	// status returns the node's status as of the first call.
	status func() (api.Status, error)
}

func newSinkSelection(ctx context.Context, client *apiclient.Client, words []string) sinkSelection {
	return sinkSelection{words: words, status: sync.OnceValues(func() (api.Status, error) {
		status, err := client.DiagnosedStatus(ctx)
		if err == nil && len(status.Lanes) == 0 { // the node would seem to have no sinks
			err = &exitError{exitTryAgain, fmt.Errorf("cannot select sinks because the node has not opened its log: %s", strings.Join(status.Reasons, "; "))}
		}
		return status, err
	})}
}

// isPattern cannot mistake a name for a pattern, because no sink's name contains these characters.
func isPattern(word string) bool { return strings.ContainsAny(word, "*?[") }

// isOneSink reports whether a command prints the result of one sink instead of a list. That depends only
// on what was typed, so a script receives the same JSON however many sinks a pattern matches.
func isOneSink(words []string) bool { return len(words) == 1 && !isPattern(words[0]) }

// sinkArgs accepts one or more names or patterns.
func sinkArgs(c *cobra.Command, words []string) error {
	if len(words) == 0 {
		return wrongArguments(c, "the name of a sink, several names, or a pattern")
	}
	return checkSinkWords(words)
}

// checkSinkWords rejects malformed patterns and empty names.
func checkSinkWords(words []string) error {
	if isOneSink(words) {
		return nil
	}
	for _, word := range words {
		if word == "" {
			return errors.New("one of the sink names is empty")
		}
		if _, err := path.Match(word, ""); err != nil {
			return fmt.Errorf("invalid pattern %q: use * for any text, ? for one character, and [a-c] for one of several characters", word)
		}
	}
	return nil
}

// names returns the selected sinks in alphabetical order, each once.
func (s sinkSelection) names() (names []string, err error) {
	if len(s.words) == 0 {
		return s.namesWithCodes()
	}
	for _, word := range s.words {
		matches := []string{word}
		if isPattern(word) {
			if matches, err = s.namesMatching(word); err != nil {
				return nil, err
			}
		}
		names = append(names, matches...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// namesWithCodes omits a sink that acknowledges the code, because its pause is intended.
func (s sinkSelection) namesWithCodes() ([]string, error) {
	status, err := s.status()
	hasOtherCode := func(f api.Finding) bool { return !slices.Contains(s.codes, string(f.Code)) }
	return statusview.SinksOf(slices.DeleteFunc(slices.Clone(status.Problems), hasOtherCode)), err
}

func (s sinkSelection) namesMatching(pattern string) (names []string, _ error) {
	status, err := s.status()
	if err != nil {
		return nil, err
	}
	for _, lane := range status.Lanes {
		for _, sink := range lane.Sinks {
			if matches, _ := path.Match(pattern, sink.Name); matches && sink.Configured { // the pattern has been checked
				names = append(names, sink.Name)
			}
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("no configured sink matches the pattern %q, so nothing was changed: run `forebay sinks list` to see the names", pattern)
	}
	return names, nil
}

// inLanes returns the status of a sink in each lane, and fails if the node does not know the sink.
func (s sinkSelection) inLanes(name string) (found []api.Sink, _ error) {
	status, err := s.status()
	if err != nil {
		return nil, err
	}
	for _, lane := range status.Lanes {
		if i := slices.IndexFunc(lane.Sinks, func(sink api.Sink) bool { return sink.Name == name }); i >= 0 {
			found = append(found, lane.Sinks[i])
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("sink %q does not exist: run `forebay sinks list` to see the names", name)
	}
	return found, nil
}

// shellWords joins names and patterns for a suggested command.
func shellWords(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, hint.Word(word))
	}
	return strings.Join(quoted, " ")
}
