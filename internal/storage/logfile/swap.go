package logfile

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// The name and the format version of the file that holds a Swap.
const (
	SwapName    = "repair"
	SwapVersion = 2
)

// Swap is the content of the file "repair": the files that a repair replaces and removes. The new
// files are staged in Quarantine. All names are relative to the log's directory.
// internal/storage/repair/DESIGN.md, "The swap", explains the steps.
type Swap struct {
	Version    uint32   `json:"version"`
	Quarantine string   `json:"quarantine"`
	Replace    []string `json:"replace"`
	Remove     []string `json:"remove"`
	// Old lists the files of Replace and Remove that existed. Quarantine keeps them.
	Old []string `json:"old"`
}

// ReadSwap returns the swap that has begun, or nil.
func ReadSwap(files Files, p Paths) (*Swap, error) {
	f, err := files.Open(filepath.Join(p.Dir, SwapName), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, p.ReadError(SwapName, -1, 0, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, p.ReadError(SwapName, -1, 0, err)
	}
	text, err := readUpTo(f, int(size))
	if err != nil {
		return nil, p.ReadError(SwapName, int64(len(text)), 0, err)
	}
	sw := &Swap{}
	if err := json.Unmarshal(text, sw); err != nil {
		return nil, &CorruptError{Dir: p.Dir, Segment: SwapName, Expected: "the list of files that a repair was changing", Found: err.Error()}
	}
	if sw.Version != SwapVersion {
		return nil, &VersionError{File: filepath.Join(p.Dir, SwapName), Version: sw.Version, Known: SwapVersion}
	}
	return sw, nil
}

// CheckNoSwap returns ErrUnfinished if a repair has begun in the directory and has not ended.
func CheckNoSwap(files Files, p Paths) error {
	sw, err := ReadSwap(files, p)
	if err == nil && sw != nil {
		return ErrUnfinished
	}
	return err
}
