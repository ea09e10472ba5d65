package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"forebay/internal/base/dirs"
)

// Sandbox is the file system as a unit shows it to its process. It goes by the mounts and not by
// the unit's text, so it follows an operator's changes. The zero value restricts nothing.
type Sandbox struct{ mounts []mount }

type mount struct {
	point string
	limit limit
}

// limit is what a unit does to the paths of a mount.
type limit int

const (
	unlimited limit = iota
	readOnly
	hidden
	private
)

// OwnSandbox returns the sandbox of this process, if systemd itself has started it. A child of
// some other service, such as a CI runner, inherits the variables and does not count.
func OwnSandbox() Sandbox {
	// systemd sets SYSTEMD_EXEC_PID since version 248.
	direct := os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid()) || os.Getppid() == 1
	if !direct || os.Getenv("INVOCATION_ID") == "" {
		return Sandbox{}
	}
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, nothing is known
	return ParseSandbox(string(table))
}

// ParseSandbox reads the text of /proc/PID/mountinfo, which proc(5) describes.
func ParseSandbox(mountinfo string) Sandbox {
	var s Sandbox
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) < 9 {
			continue
		}
		root, options, diskOptions := fields[3], fields[5], fields[len(fields)-1]
		m := mount{point: unescape.Replace(fields[4])}
		switch {
		case strings.Contains(root, "/systemd/inaccessible/"):
			m.limit = hidden
		case strings.Contains(root, "/systemd-private-"):
			m.limit = private
		case strings.HasPrefix(options, "ro") && strings.HasPrefix(diskOptions, "rw"):
			m.limit = readOnly // a disk that is read-only itself is not the unit's doing
		}
		s.mounts = append(s.mounts, m)
	}
	return s
}

// find returns the real form of a path, and the mount that holds it.
func (s Sandbox) find(path string) (string, mount) {
	var found mount
	if path == "" || len(s.mounts) == 0 {
		return path, found
	}
	path, _ = filepath.Abs(path) // a unit always has a working directory
	path = dirs.RealPath(path)
	for _, m := range s.mounts {
		if len(m.point) >= len(found.point) && dirs.Contains(m.point, path) {
			found = m
		}
	}
	return path, found
}

// edit is how an operator changes the unit.
const edit = "with `systemctl edit forebay`, then restart the service"

// CheckReadable explains why the process does not see the machine's file at a path. It returns
// nil if the sandbox is not in the way.
func (s Sandbox) CheckReadable(path string) error {
	switch _, m := s.find(path); m.limit {
	case hidden:
		return fmt.Errorf("the systemd unit hides %s from the service: move the file to /etc/forebay, or %s %s", m.point, m.reveal(), edit)
	case private:
		return fmt.Errorf("the systemd unit gives the service a private %s: move the file to /etc/forebay, or set PrivateTmp=no and ReadWritePaths=%s %s",
			m.point, m.point, edit)
	default:
		return nil
	}
}

// CheckWritable explains why the process cannot write in a directory. It returns nil if the
// sandbox is not in the way.
func (s Sandbox) CheckWritable(dir string) error {
	switch dir, m := s.find(dir); m.limit {
	case hidden:
		return fmt.Errorf("the systemd unit hides %s from the service: choose another location, or create the directory, %s and add ReadWritePaths=%s %s",
			m.point, m.reveal(), dir, edit)
	case readOnly:
		return fmt.Errorf("the systemd unit allows writes only to the directories that it lists (ProtectSystem): create the directory, add ReadWritePaths=%s %s", dir, edit)
	default:
		return nil
	}
}

// CheckLasting returns an error if systemd deletes a path when the service stops.
func (s Sandbox) CheckLasting(path string) error {
	if path, m := s.find(path); m.limit == private {
		return fmt.Errorf("%s would be deleted whenever the service stops, because the systemd unit gives the service a private %s: "+
			"choose another location, or set PrivateTmp=no and ReadWritePaths=%s %s",
			path, m.point, m.point, edit)
	}
	return nil
}

// reveal says which change to the unit shows a hidden mount.
func (m mount) reveal() string {
	if m.point == "/home" || m.point == "/root" || m.point == "/run/user" {
		return "set ProtectHome=read-only"
	}
	return "remove the path from InaccessiblePaths"
}

// ExplainRead adds the sandbox's part, if it has one, to the error of a file that was not read.
func (s Sandbox) ExplainRead(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return explained(err, s.CheckReadable(failed.Path))
	}
	return err
}

// ExplainWrite adds the sandbox's part, if it has one, to the error of a write in dir.
func (s Sandbox) ExplainWrite(err error, dir string) error {
	if err == nil {
		return nil
	}
	return explained(err, s.CheckWritable(dir))
}

func explained(err, why error) error {
	if why == nil {
		return err
	}
	return fmt.Errorf("%w; %w", err, why)
}
