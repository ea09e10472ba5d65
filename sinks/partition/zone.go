package partition

import (
	"archive/zip"
	_ "embed" // for the tables
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// tables is the IANA time zone database, version 2025c, which is in the public domain. To update
// it, copy $(go env GOROOT)/lib/time/zoneinfo.zip over the file.
//
// time.LoadLocation prefers the tables of the system, even with package time/tzdata. Two nodes
// could then put one instant into different days.
//
//go:embed zoneinfo.zip
var tables string

var fixedOffset = regexp.MustCompile(`^([+-])(0\d|1[0-8]):([0-5]\d)$`)

// Zone returns a fixed offset such as "+05:30", or a zone such as "Europe/Berlin". The name ""
// means UTC. It reads nothing outside the program.
func Zone(name string) (*time.Location, error) {
	if name == "" || name == "UTC" {
		return time.UTC, nil
	}
	if parts := fixedOffset.FindStringSubmatch(name); parts != nil {
		hours, _ := strconv.Atoi(parts[1] + parts[2])
		minutes, _ := strconv.Atoi(parts[1] + parts[3])
		return time.FixedZone(name, hours*3600+minutes*60), nil
	}
	archive, err := zip.NewReader(strings.NewReader(tables), int64(len(tables)))
	if err != nil {
		return nil, fmt.Errorf("reading the time zone database: %w", err)
	}
	rules, err := fs.ReadFile(archive, name)
	if err != nil {
		return nil, fmt.Errorf(`must be "UTC", an offset such as "+05:30", or a time zone such as "Europe/Berlin", not %q`, name)
	}
	return time.LoadLocationFromTZData(name, rules)
}
