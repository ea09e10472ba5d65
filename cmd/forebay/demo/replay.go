package demo

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// visitsSink is the sink that the story of a wrong mapping is about.
const visitsSink = `
# Writes one row per record. Rewinds and audits use the partition and offset columns to find rows.
[sinks.visits]
topics = [%q]

[sinks.visits.mapping]
columns = [
  { name = "part", value = "partition" },
  { name = "pos", value = "offset" },
  { name = "page", value = 'split(value, "|")[0]' },
  ` + rightClicks + `,
]

[sinks.visits.sqlite]
path   = %q
table  = "visits"
shared = %t
`

const (
	rightClicks = `{ name = "clicks", value = 'int(split(value, "|")[1])' }`
	wrongClicks = `{ name = "clicks", value = 'int(split(value, "|")[2])' }`
)

func (f *fleet) visits() string { return filepath.Join(f.dir, "visits.db") }

var firstBatches = regexp.MustCompile(`sink visits with this mapping: ([\d,-]+)`)

// story breaks a mapping and mends the table, with the commands that an operator types.
type story struct {
	v  *view
	p  *producer
	f  *fleet
	db *sql.DB
}

func tellStory(ctx context.Context, v *view, p *producer, f *fleet) error {
	db, err := sql.Open("sqlite", "file:"+f.visits()+"?mode=ro&_pragma=busy_timeout(10000)")
	if err != nil {
		return err
	}
	defer db.Close()
	s := &story{v, p, f, db}
	ctx, cancel := context.WithTimeoutCause(ctx, 2*drainTimeout, fmt.Errorf("timed out waiting for rows in the visits table; see the gateway's log output in %s", f.dir))
	defer cancel()
	for _, chapter := range []func(context.Context) error{s.awaitRows, s.breakMapping, s.awaitRows, s.notice, s.mend, s.awaitRows} {
		if err := chapter(ctx); err != nil {
			return err
		}
	}
	v.say("the table has caught up, and the other sinks were not affected")
	return s.audit(ctx, 0)
}

// awaitRows waits until the table has more rows than there are lines by now.
func (s *story) awaitRows(ctx context.Context) error {
	lines := s.p.confirmed()
	return s.f.until(ctx, func() bool {
		var rows int64
		return s.db.QueryRowContext(ctx, "SELECT count(*) FROM visits").Scan(&rows) == nil && rows > lines+partitions
	})
}

func (s *story) breakMapping(ctx context.Context) error {
	s.v.say("introducing a mistake: the mapping now writes minutes to the clicks column of the visits table")
	if err := s.edit(rightClicks, wrongClicks); err != nil {
		return err
	}
	_, err := s.types(ctx, 0, "config", "reload")
	return err
}

func (s *story) notice(ctx context.Context) error {
	s.v.say("corrected the mapping in the configuration file; an audit now finds the incorrect rows")
	if err := s.edit(wrongClicks, rightClicks); err != nil {
		return err
	}
	return s.audit(ctx, 1)
}

func (s *story) mend(ctx context.Context) error {
	s.v.say("the configuration history shows the first batches that used the incorrect mapping")
	history, err := s.types(ctx, 0, "config", "history")
	if err != nil {
		return err
	}
	changes := firstBatches.FindAllStringSubmatch(history, -1)
	if len(changes) == 0 {
		return errors.New("the configuration history lists no batches for the mapping")
	}
	_, err = s.types(ctx, 0, "sinks", "rewind", "visits", "--to", changes[len(changes)-1][1], "--apply")
	return err
}

func (s *story) audit(ctx context.Context, code int) error {
	_, err := s.types(ctx, code, "audit", "--sink", "visits")
	return err
}

// edit changes the configuration file of every node.
func (s *story) edit(from, to string) error {
	return s.f.each(func(g *gateway) error {
		text, err := os.ReadFile(g.config())
		if err != nil {
			return err
		}
		return os.WriteFile(g.config(), bytes.Replace(text, []byte(from), []byte(to), 1), 0o644)
	})
}

// types runs a command at the first node, and shows its output. It must exit with the given code.
func (s *story) types(ctx context.Context, code int, args ...string) (string, error) {
	g, line := s.f.nodes[0], "forebay "+strings.Join(args, " ")
	s.v.say("$ %s", line)
	if args[0] == "audit" {
		args = append(args, "-c", g.config())
	}
	cmd := exec.CommandContext(ctx, g.program, args...)
	cmd.Env = append(os.Environ(), "FOREBAY_ADDR="+g.address, "FOREBAY_CA=", "COLUMNS=100")
	out, err := cmd.CombinedOutput()
	for said := range strings.Lines(string(out)) {
		fmt.Fprintln(s.v.out, strings.TrimRight("           "+said, " \n"))
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		return "", errors.Join(fmt.Errorf("%s exited with code %d instead of %d", line, got, code), err)
	}
	return string(out), nil
}

// proveVisits checks that the table has each line once, with its clicks.
func proveVisits(ctx context.Context, p *producer, f *fleet) error {
	db, err := sql.Open("sqlite", "file:"+f.visits()+"?mode=ro")
	if err != nil {
		return err
	}
	defer db.Close()
	rows, err := db.QueryContext(ctx, "SELECT part, pos, page || '|' || clicks || '|', count(*) FROM visits GROUP BY part, pos")
	if err != nil {
		return err
	}
	defer rows.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	var found int64
	for ; rows.Next(); found++ {
		var (
			partition     int32
			offset, times int64
			start         string
		)
		if err := rows.Scan(&partition, &offset, &start, &times); err != nil {
			return err
		}
		if line := p.lines[partition][offset]; times != 1 || !strings.HasPrefix(line, start) {
			return fmt.Errorf("the table contains %d rows with %q for the record %q", times, start, line)
		}
	}
	if err := rows.Err(); err != nil || found == p.sent {
		return err
	}
	return fmt.Errorf("the table contains %d rows, but Kafka acknowledged %d records", found, p.sent)
}
