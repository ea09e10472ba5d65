// Package support creates support bundles. A bundle is a single file with the information that a
// maintainer needs to diagnose a problem.
//
// Each running node collects a [Report] about itself, and the command combines the reports of all
// nodes into a [Bundle]. All text enters a report through a single method, which redacts secrets
// and quoted record contents. The files of the write-ahead log are never copied.
package support

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"runtime/pprof"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

const (
	// maxFile bounds one file of a report, in bytes.
	maxFile = 8 << 20
	// maxListed bounds the entries of a data directory's listing.
	maxListed = 50_000
)

// Report gathers the files of one node. It is not safe for concurrent use.
type Report struct {
	api.SupportReport
	scrub func(string) string
}

// NewReport begins a report. scrub takes the secrets out of a text, and is called concurrently.
func NewReport(node string, scrub func(string) string) *Report {
	return &Report{api.SupportReport{Node: node, Members: []string{}, Files: map[string]string{}, Missing: []string{}}, scrub}
}

// Part adds some files to a report. Name says which, for the note that they are missing.
type Part struct {
	Name string
	Add  func(*Report)
}

// Gather runs all parts at once, each on a report of its own, and adds what they have gathered.
// It gives up on those that have not returned when ctx ends. They may be stuck on a lock or a
// disk, so their goroutines stay until that ends.
func (r *Report) Gather(ctx context.Context, parts ...Part) {
	gathered := make([]chan *Report, len(parts))
	for i, part := range parts {
		gathered[i] = make(chan *Report, 1)
		own := NewReport(r.Node, r.scrub)
		go func() {
			part.Add(own)
			gathered[i] <- own
		}()
	}
	for i, part := range parts {
		var own *Report
		select {
		case own = <-gathered[i]:
		case <-ctx.Done():
			if len(gathered[i]) == 0 {
				r.Lacks(part.Name, errors.New("the node timed out while collecting this part; goroutine.txt may show why"))
				continue
			}
			own = <-gathered[i]
		}
		maps.Copy(r.Files, own.Files)
		r.Members, r.Missing = append(r.Members, own.Members...), append(r.Missing, own.Missing...)
	}
}

// clean takes out the quotes of records and the secrets.
func (r *Report) clean(text string) string { return r.scrub(record.Redact(text)) }

// Lacks notes why a file is missing.
func (r *Report) Lacks(name string, why error) {
	r.Missing = append(r.Missing, name+": "+r.clean(why.Error()))
}

// Text adds a file.
func (r *Report) Text(name, text string) { r.add(name, r.clean(text)) }

func (r *Report) add(name, text string) {
	if len(text) > maxFile {
		text = record.Clip(text, maxFile)
		r.Lacks(name, fmt.Errorf("truncated to the first %d bytes", maxFile))
	}
	r.Files[name] = text
}

// jsonString matches a string in encoded JSON.
var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// JSON adds a value as a file, or notes err if that is not nil.
func (r *Report) JSON(name string, value any, err error) {
	var text []byte
	if err == nil {
		text, err = json.MarshalIndent(value, "", "  ")
	}
	if err != nil {
		r.Lacks(name, err)
		return
	}
	// Each string is cleaned by itself, so that the file stays valid.
	r.add(name, string(jsonString.ReplaceAllFunc(text, func(quoted []byte) []byte {
		var plain string
		_ = json.Unmarshal(quoted, &plain) // it was just encoded
		cleaned, _ := json.Marshal(r.clean(plain))
		return cleaned
	}))+"\n")
}

// arguments matches the arguments of a call in a stack trace. Their words may be part of a record.
var arguments = regexp.MustCompile(`(?m)\([0-9a-fx?{}, ._]+\)$`)

// Profiles adds the stacks of this process's goroutines, and where its memory was allocated.
func (r *Report) Profiles() {
	for profile, form := range map[string]int{"goroutine": 2, "heap": 1} {
		var text bytes.Buffer
		if err := pprof.Lookup(profile).WriteTo(&text, form); err != nil {
			r.Lacks(profile+".txt", err)
			continue
		}
		r.Text(profile+".txt", arguments.ReplaceAllString(text.String(), "(...)"))
	}
}

// Listing adds the names, sizes and times of the files in a data directory.
func (r *Report) Listing(dir string) {
	var (
		text   strings.Builder
		listed int
	)
	if _, err := os.Stat(dir); err != nil {
		r.Lacks("files.txt", err)
		return
	}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err != nil {
			fmt.Fprintln(&text, err)
		} else {
			fmt.Fprintf(&text, "%s %12d %s %s\n", info.Mode(), info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
		}
		listed++
		if listed == maxListed {
			r.Lacks("files.txt", fmt.Errorf("only the first %d files are listed", maxListed))
			return fs.SkipAll
		}
		return nil
	})
	r.Text("files.txt", text.String())
}
