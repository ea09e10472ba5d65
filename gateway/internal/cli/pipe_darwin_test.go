package cli

import (
	"os"
	"testing"
)

func narrowPipe(t *testing.T) (read, write *os.File) {
	t.Helper()
	t.Skip("only Linux lets a pipe be made small")
	return nil, nil
}
