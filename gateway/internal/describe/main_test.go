package main

import (
	"bytes"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"forebay/internal/base/setting"
)

func TestTheFilesAreUpToDate(t *testing.T) {
	project := os.DirFS("../../..")
	for _, d := range descriptions {
		want, err := d.render(project)
		if err != nil {
			t.Fatalf("%s: %v", d.path, err)
		}
		got, err := fs.ReadFile(project, d.path)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s is out of date: regenerate it with `go run ./gateway/internal/describe`", d.path)
		}
	}
}

func TestThePatternsAgreeWithTheProgram(t *testing.T) {
	for _, text := range strings.Split("0,5,5s,1.5h,.5s,1h30m,7d,1.5d,-1s,1µs,,s,64MiB,64 MiB,64mib,1.5GiB,1kB,1KB,1kiB,7B,B", ",") {
		_, noDuration := setting.ParseDuration(text)
		_, noSize := setting.ParseSize(text)
		if regexp.MustCompile(durationPattern).MatchString(text) != (noDuration == nil) || regexp.MustCompile(sizePattern).MatchString(text) != (noSize == nil) {
			t.Errorf("the patterns and the program disagree on %q", text)
		}
	}
}
