package wal

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// listedFiles replaces the listings of the operating system.
type listedFiles struct {
	logfile.OS
	list func(dir string) ([]fs.DirEntry, error)
}

func (f listedFiles) List(dir string) ([]fs.DirEntry, error) { return f.list(dir) }

// TestSurveyOfAGrowingLog makes segments during every listing. Each listing misses the first of
// them and shows the others. The survey must have no hole, unless a segment is really gone.
func TestSurveyOfAGrowingLog(t *testing.T) {
	for name, lost := range map[string]bool{"whole": false, "a segment is lost": true} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t.TempDir())
			cfg.Files = logtest.QuickFiles{}
			l := mustOpen(t, cfg)
			logtest.Fill(t, l, 1, 100, 1, 300)
			if lost {
				if err := os.Remove(logtest.SegmentFiles(t, cfg.Dir)[1]); err != nil {
					t.Fatal(err)
				}
			}
			next, listings := uint64(101), 0
			var want []string
			files := listedFiles{list: func(dir string) ([]fs.DirEntry, error) {
				listings++
				if listings > 2 {
					t.Fatal("the survey lists more than twice")
				}
				old := len(logtest.SegmentFiles(t, cfg.Dir))
				for ; len(logtest.SegmentFiles(t, cfg.Dir)) < old+2; next++ {
					logtest.MustStore(t, l, logtest.Entry(next, 1, 300))
				}
				if listings == 1 {
					want = logtest.SegmentFiles(t, cfg.Dir)
				}
				names, err := os.ReadDir(dir)
				if err != nil {
					return nil, err
				}
				return slices.Delete(names, old, old+1), nil
			}}
			s, err := logfile.TakeSurvey(files, logfile.PathsOf(cfg.Dir))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, surveyedFiles(s)); diff != "" {
				t.Errorf("segments (-want +got):\n%s", diff)
			}
			if err := s.Err(); (err != nil) != lost {
				t.Errorf("damage: %v", err)
			}
		})
	}
}

// surveyedFiles returns the paths of a survey's segments.
func surveyedFiles(s *logfile.Survey) []string {
	var paths []string
	for _, sv := range s.Segments {
		paths = append(paths, filepath.Join(s.Paths.Segments, logfile.SegmentName(sv.First)))
	}
	return paths
}
