package waltool

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"forebay/internal/storage/repair"
)

// Console connects a command that changes a log with the operator.
type Console struct {
	// Out takes the results. Err takes progress and advice.
	Out, Err io.Writer
	// Confirm asks the operator to type the gateway's name. An error ends the command.
	Confirm func(gateway string) error
}

// approve writes the cost of a change to a new file, prints it, and asks for confirmation.
func (c Console) approve(file string, cost []byte, gateway string) error {
	if err := writeSynced(file, cost); err != nil {
		return fmt.Errorf("writing the loss report: %w; nothing was changed", err)
	}
	if _, err := c.Out.Write(cost); err != nil {
		return err
	}
	fmt.Fprintf(c.Err, "this report was saved to %s\n", file)
	return c.Confirm(gateway)
}

// finish completes a repair that was interrupted.
func (c Console) finish(held *repair.Held, dir string) error {
	place, err := held.Finish()
	if err == nil && place != "" {
		fmt.Fprintf(c.Out, "completed the interrupted repair; the files that it removed are in %s\n",
			filepath.Join(dir, place))
	}
	return byHand(err)
}

// writeSynced writes a new file and syncs it.
func writeSynced(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
