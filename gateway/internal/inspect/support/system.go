package support

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"forebay/gateway/internal/config/resources"
	"forebay/internal/base/release"
)

// DescribeSystem describes this program and its machine, for a support bundle.
func DescribeSystem(dataDir string) map[string]any {
	facts := map[string]any{
		"version": release.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH, "time": time.Now(),
		"cpus": runtime.NumCPU(), "gomaxprocs": runtime.GOMAXPROCS(0), "memoryBytes": resources.AvailableMemory(), "openFilesLimit": resources.OpenFiles(),
	}
	if kernel, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		facts["kernel"] = strings.TrimSpace(string(kernel))
	}
	if free, err := resources.FreeBytes(dataDir); err == nil {
		facts["diskFreeBytes"] = free
	}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if strings.HasPrefix(s.Key, "vcs.") {
				facts[s.Key] = s.Value
			}
		}
	}
	return facts
}
