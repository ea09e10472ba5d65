package dryrun

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"

	"forebay/sinks"
)

// maxLine bounds one line of input, in bytes.
const maxLine = 64 << 20

// lines tries each line of Stdin as the value of the template. Offsets count from 0. Empty input
// is an error. It returns soon after ctx ends, even while it waits for a line.
func (r *trial) lines(ctx context.Context) error {
	rec, err := r.Template()
	if err != nil {
		return err
	}
	stdin := r.Stdin
	if stdin == nil {
		stdin = bytes.NewReader(nil)
	}
	lines := bufio.NewScanner(&contextReader{ctx: ctx, in: stdin})
	lines.Buffer(nil, maxLine)
	for rec.Offset = 0; lines.Scan() && lines.Err() == nil; rec.Offset++ {
		rec.Value = lines.Bytes()
		if r.Base64 {
			if rec.Value, err = base64.StdEncoding.DecodeString(lines.Text()); err != nil {
				return fmt.Errorf("line %d of stdin is not valid base64: %w", rec.Offset+1, err)
			}
		}
		if err := r.try(ctx, fmt.Sprint("line ", rec.Offset+1), &rec); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("line %d of stdin is longer than %d MiB: provide one record per line", rec.Offset+1, maxLine>>20)
	case err != nil:
		return fmt.Errorf("reading stdin: %w", err)
	case rec.Offset == 0:
		return errors.New("stdin is empty: provide one record per line, or use --last N to read records from the log")
	}
	return nil
}

// contextReader is a reader whose Read ends with ctx.
type contextReader struct {
	ctx   context.Context
	in    io.Reader
	calls sinks.Stubborn
}

// Read implements io.Reader. It reads into its own buffer, because an abandoned read goes on.
func (r *contextReader) Read(p []byte) (int, error) {
	buf, n := make([]byte, min(len(p), 64<<10)), 0
	err := r.calls.Do(r.ctx, func() (err error) {
		n, err = r.in.Read(buf)
		return err
	})
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return copy(p, buf[:n]), err
}
