package gather

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/support"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/storage/datadir"
)

// addConfig adds a configuration. For an invalid one it adds only the locations of the problems,
// because it is not known which parts of such a file are secret.
func addConfig(r *support.Report, file *config.File, invalid error) {
	if problems, ok := errors.AsType[config.Problems](invalid); ok {
		for _, problem := range problems {
			r.Lacks("config.toml", fmt.Errorf("line %d is invalid; run forebay validate for details", problem.Line))
		}
		return
	}
	if invalid != nil {
		r.Lacks("config.toml", errors.New("the configuration file is invalid; run forebay validate for details"))
		return
	}
	if text, err := file.Render(); err != nil {
		r.Lacks("config.toml", err)
	} else {
		r.Text("config.toml", text)
	}
}

// addDataDir adds what `wal ls` shows of each lane. The node may be running.
func addDataDir(r *support.Report, dir string) {
	r.JSON("system.json", support.DescribeSystem(dir), nil)
	r.Listing(dir)
	owner, err := datadir.OwnerOf(dir)
	r.JSON("owner.json", owner, err)
	lanes, _ := os.ReadDir(datadir.LanesPath(dir)) // the listing tells why there are none
	for _, entry := range lanes {
		name := "wal-" + entry.Name() + ".json"
		lane, err := waltool.OpenLane(filepath.Join(datadir.LanesPath(dir), entry.Name()))
		if err != nil {
			r.Lacks(name, err)
			continue
		}
		listing, err := waltool.List(lane, waltool.ListOptions{})
		r.JSON(name, listing, err)
		for _, damage := range lane.Reader.Damage() {
			r.Lacks(name, damage)
		}
	}
}

// addLog adds the program's log from a file, or from stdin if path is "-".
func addLog(r *support.Report, path string, stdin io.Reader) error {
	switch path {
	case "":
	case "-":
		r.Log("log.txt", stdin)
	default:
		log, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("--log: %w", err)
		}
		defer log.Close()
		r.Log("log.txt", log)
	}
	return nil
}
