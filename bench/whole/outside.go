package whole

import (
	"fmt"
	"os/exec"
)

// Peer prepares "connect", "flume" or "spark" for a test outside this package. The program copies
// the topic's values into files below dir, one per line. It returns the command, which is not yet
// started, and the pattern of those files, relative to dir.
func Peer(name, dir, brokers, topic, group string) (cmd *exec.Cmd, files string, err error) {
	peer, known := map[string]program{"connect": connect{connectors: 1}, "flume": flume{}, "spark": spark{}}[name]
	if !known {
		return nil, "", fmt.Errorf("there is no peer %q", name)
	}
	p, err := peer.plan(job{Dir: dir, Brokers: brokers, Topic: topic, Group: group})
	if err != nil {
		return nil, "", err
	}
	return p.commands[0], p.files[0], nil
}
