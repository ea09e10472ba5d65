package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// maxMatches bounds --limit, and with it the memory of the command.
const maxMatches = 1000

// searchFlags are the flags with which trace searches the log.
type searchFlags struct {
	query        api.SearchQuery
	since, until string
}

func (s *searchFlags) register(c *cobra.Command) {
	c.Flags().StringVar(&s.query.Key, "key", "", "find records whose key, or a field of it, equals this `VALUE`; a JSON object matches several fields")
	c.Flags().StringVar(&s.query.Where, "where", "", "find records for which this `EXPRESSION` is true")
	c.Flags().StringVar(&s.query.Topic, "topic", "", "search only this `TOPIC`, which can be given as RECEIVER:TOPIC")
	c.Flags().StringVar(&s.since, "since", "", "search batches cut at or after this `TIME` (default: the start of the log)")
	c.Flags().StringVar(&s.until, "until", "", "search batches cut before this `TIME`")
	c.Flags().IntVar(&s.query.Limit, "limit", api.DefaultSearchLimit, "stop after `N` matches")
}

// checkArguments accepts either a search, or the position of one record.
func (s *searchFlags) checkArguments(c *cobra.Command, args []string) error {
	hasCondition := s.query.Key != "" || s.query.Where != ""
	hasSearchFlag := slices.ContainsFunc([]string{"key", "where", "topic", "since", "until", "limit"}, c.Flags().Changed)
	switch {
	case hasCondition && len(args) > 0:
		return wrongArguments(c, "no arguments with --key or --where; use --topic to select a topic")
	case !hasCondition && hasSearchFlag:
		return wrongArguments(c, "a value for --key or --where, because the other flags only restrict a search")
	case !hasCondition && len(args) != 3:
		return wrongArguments(c, "TOPIC PARTITION OFFSET, or a search with --key or --where")
	}
	return nil
}

// parse completes the query. It resolves a duration such as 2h once, so that the range does not move
// during the search.
func (s *searchFlags) parse(now time.Time) error {
	if s.query.Limit < 1 || s.query.Limit > maxMatches {
		return usageError{fmt.Errorf("invalid --limit %d: expected 1 to %d", s.query.Limit, maxMatches)}
	}
	for at, text := range map[*time.Time]string{&s.query.Since: s.since, &s.query.Until: s.until} {
		if text == "" {
			continue
		}
		millis, err := momentOf(text, now)
		if err != nil {
			return err
		}
		*at = time.UnixMilli(millis)
	}
	if s.until != "" && !s.query.Since.Before(s.query.Until) {
		return usageError{errors.New("the time range is empty, because --since is not before --until")}
	}
	return nil
}

// search prints each match as it arrives, or everything at the end as one JSON document. If the search
// fails or is interrupted on the way, the output still says how far it has come.
func (p *program) search(c *cobra.Command, f *traceFlags, s *searchFlags) error {
	if err := s.parse(time.Now()); err != nil {
		return err
	}
	s.query.Decode = f.form.decodes(!f.format.json)
	screen, progress := p.screenOf(c), terminal.NewProgress(p.rawErr)
	all, hasBegun := api.Search{Matches: []api.Trace{}}, false
	err := f.remote.client().Search(c.Context(), s.query, func(section api.Search) error {
		all.Add(section)
		hasBegun = true
		if len(section.Matches) > 0 && !f.format.json {
			progress.Clear()
			if _, err := io.WriteString(p.out, matchesText(screen, section.Matches)); err != nil {
				return err
			}
		}
		progress.Showf("searching: %.0f%%, %s read, %d found", 100*all.Progress, display.Count(int(all.Searched), "record"), len(all.Matches))
		return nil
	})
	progress.Clear()
	if c.Context().Err() != nil {
		err = errors.New("the search was interrupted")
	}
	if !hasBegun {
		return err
	}
	summary := terminal.Render(screen, func(t *terminal.Table) { searchSummary(t, all, s.query.Limit) })
	return cmp.Or(err, f.format.write(p.out, all, "%s", summary))
}

func matchesText(screen terminal.Screen, matches []api.Trace) string {
	return terminal.Render(screen, func(t *terminal.Table) {
		for _, match := range matches {
			traceTable(t, match, true)
			t.Line("")
		}
	})
}

func searchSummary(t *terminal.Table, s api.Search, limit int) {
	t.Wrapped("", fmt.Sprintf("Searched %s and found %d.", display.Count(int(s.Searched), "record"), len(s.Matches)))
	remaining := "older records were not searched"
	if s.Reached != nil {
		remaining = "records from " + display.Time(s.Reached) + " and earlier were not all searched"
	}
	switch {
	case s.Next != "" && len(s.Matches) >= limit:
		t.Wrapped("warning: ", fmt.Sprintf("the search stopped at --limit %d, so %s", limit, remaining))
	case s.Next != "":
		t.Wrapped("warning: ", "the search did not finish, so "+remaining)
	}
	if s.Unchecked > 0 {
		t.Wrapped("warning: ", fmt.Sprintf("%s could not be checked, such as %s", display.Count(int(s.Unchecked), "record"), s.WhyUnchecked))
	}
	if s.Keyless > 0 && len(s.Matches) == 0 {
		t.Wrapped("warning: ", display.Count(int(s.Keyless), "record")+" had no key; use --where to search by a field of the value")
	}
	for _, warning := range s.Warnings {
		t.Wrapped("warning: ", warning)
	}
}
