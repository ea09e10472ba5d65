package system

import (
	"os/exec"
	"runtime"
	"sync"
)

// Start starts a [Child] from a thread that lasts as long as this process. Any other thread may
// end earlier: Go ends a thread when a goroutine that has locked it returns.
func Start(cmd *exec.Cmd) error {
	started := make(chan error)
	lastingThread() <- func() { started <- cmd.Start() }
	return <-started
}

var lastingThread = sync.OnceValue(func() chan<- func() {
	calls := make(chan func())
	go func() {
		runtime.LockOSThread()
		for call := range calls {
			call()
		}
	}()
	return calls
})
