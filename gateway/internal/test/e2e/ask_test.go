package e2e_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// peakMemory returns the peak resident memory of the running process, in bytes.
func (g *gateway) peakMemory() int64 {
	g.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.run.PID()))
	if err != nil {
		g.t.Fatal(err)
	}
	match := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(text)
	if match == nil {
		g.t.Fatal("no VmHWM in /proc")
	}
	kilobytes, err := strconv.ParseInt(string(match[1]), 10, 64)
	if err != nil {
		g.t.Fatal(err)
	}
	return kilobytes << 10
}

// metric adds up a metric's series.
func (g *gateway) metric(ctx context.Context, name string) (sum float64, err error) {
	found := false
	for _, n := range g.all() {
		one, err := n.series(ctx, name)
		if err != nil {
			return 0, err
		}
		for _, value := range one {
			sum, found = sum+value, true
		}
	}
	if !found {
		return 0, fmt.Errorf("no metric %s", name)
	}
	return sum, nil
}

// get returns the body of one node's response, or an error unless its status is 200.
func (g *gateway) get(ctx context.Context, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+g.http+path, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", path, response.Status, body)
	}
	return string(body), err
}

// series returns one node's values of a metric.
func (g *gateway) series(ctx context.Context, name string) (values []float64, err error) {
	metrics, err := g.get(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(metrics, "\n") {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest == "" || (rest[0] != '{' && rest[0] != ' ') {
			continue
		}
		value, err := strconv.ParseFloat(rest[strings.LastIndexByte(rest, ' ')+1:], 64)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, nil
}

// log returns the output of all starts.
func (g *gateway) log() string {
	text, err := os.ReadFile(g.path("log"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		g.t.Error(err)
	}
	return string(text)
}

// sinceStart returns the output since the last start.
func (g *gateway) sinceStart() string {
	text := g.log()
	return text[max(0, strings.LastIndex(text, startLine)):]
}

// awaitLog waits until the output since the last start contains the words.
func (g *gateway) awaitLog(words string, within time.Duration) {
	g.t.Helper()
	await.Within(g.t, fmt.Sprintf("the log to say %q", words), within, func() bool {
		return slices.ContainsFunc(g.all(), func(n *gateway) bool { return strings.Contains(n.sinceStart(), words) })
	})
}

// status asks the API. It returns the zero Status if nobody answers.
func (g *gateway) status() api.Status {
	ctx, cancel := context.WithTimeout(g.t.Context(), 5*time.Second)
	defer cancel()
	s, _ := g.client.Status(ctx)
	return s
}

// lane returns lane 0 of the status, or the zero Lane if there is none yet.
func (g *gateway) lane() api.Lane {
	if s := g.status(); len(s.Lanes) > 0 {
		return s.Lanes[0]
	}
	return api.Lane{}
}

// partitions returns the partitions of all lanes.
func (g *gateway) partitions() (out []api.Partition) {
	for _, lane := range g.status().Lanes {
		out = append(out, lane.Partitions...)
	}
	return out
}

func (g *gateway) partition(topic string, partition int32) api.Partition {
	for _, p := range g.partitions() {
		if p.Topic == topic && p.Partition == partition {
			return p
		}
	}
	return api.Partition{Next: -1, End: -1}
}

// sink returns a sink's status in the lane where it has had the most trouble.
func (g *gateway) sink(name string) (out api.Sink) {
	met := func(s api.Sink) int64 { return int64(s.Retries+len(s.LastError)) + s.Parked + s.Dropped }
	for _, lane := range g.status().Lanes {
		for _, s := range lane.Sinks {
			if s.Name == name && (out.Name == "" || met(s) > met(out)) {
				out = s
			}
		}
	}
	return out
}

// show returns the status as text, for failure messages.
func (g *gateway) show() string {
	text, _ := json.MarshalIndent(g.status(), "", "  ")
	return string(text)
}

// command runs a forebay command against this gateway. It returns the output and the exit code.
func (g *gateway) command(args ...string) (stdout, stderr string, code int) {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), program(g.t), args...)
	cmd.Env = append(os.Environ(), "FOREBAY_ADDR="+g.http)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		g.t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// ask runs a command that must succeed, and decodes its JSON output into answer.
func (g *gateway) ask(answer any, args ...string) {
	g.t.Helper()
	out, errs, code := g.command(append(args, "-o", "json")...)
	if code != 0 {
		g.t.Fatalf("forebay %s: exit code %d\n%s", strings.Join(args, " "), code, errs)
	}
	if err := json.Unmarshal([]byte(out), answer); err != nil {
		g.t.Fatalf("forebay %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// localStatus returns this node's own view of the status.
func (g *gateway) localStatus(ctx context.Context) (s api.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	body, err := g.get(ctx, "/api/v1/status?view=node")
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal([]byte(body), &s)
}

// lines runs a command that must succeed, and calls each for every line of output.
func (g *gateway) lines(each func([]byte), args ...string) {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), program(g.t), args...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	process, out := subprocess.ForTestPiped(g.t, cmd, &cmd.Stdout)
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 256<<20)
	for lines.Scan() {
		each(lines.Bytes())
	}
	if err := process.Wait(); err != nil || lines.Err() != nil {
		g.t.Errorf("forebay %q: %v, %v\n%s", args, err, lines.Err(), errs.String())
	}
}
