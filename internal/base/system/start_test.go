package system

import (
	"os/exec"
	"runtime"
	"sync"
	"testing"
)

func TestAChildOutlivesTheThreadOfItsCaller(t *testing.T) {
	var ends []func() error
	for range 20 {
		cmd := exec.Command("cat")
		cmd.SysProcAttr = Child(false)
		input, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		var caller sync.WaitGroup
		caller.Go(func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			err = Start(cmd)
		})
		caller.Wait()
		if err != nil {
			t.Fatal(err)
		}
		ends = append(ends, input.Close, cmd.Wait)
	}
	for _, end := range ends {
		if err := end(); err != nil {
			t.Error(err)
		}
	}
}
