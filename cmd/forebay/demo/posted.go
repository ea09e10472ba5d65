package demo

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net"
	"os"
	"path/filepath"

	"forebay/internal/api"
	"forebay/internal/base/loopback"
	"forebay/internal/record"
)

const (
	// DefaultListen is the address of the HTTP receiver, unless it is taken or the user names another.
	DefaultListen = "127.0.0.1:8421"
	postedTopic   = "events"
	// maxLine bounds a line of the files. A posted record of 8 MiB may grow sixfold in JSON.
	maxLine = 64 << 20
	// shownPosts is how many posted records of a file are shown.
	shownPosts = 10
)

// claim tells whether the demo may have a TCP address until release is called. The gateway does
// not hold it before its start, or while it is killed. So each demo holds the same UDP port
// meanwhile, which keeps other demos away.
func claim(address string) (release func(), ok bool) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, false
	}
	_ = l.Close()
	token, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, false
	}
	return func() { _ = token.Close() }, true
}

// listenAddress returns the address of a node's HTTP receiver.
func (c Config) listenAddress(node int, taken []string) (string, error) {
	if node == 0 && c.Listen != "" {
		return c.Listen, nil
	}
	return loopback.Free(append(taken, c.Listen)...)
}

func isPosted(name string) bool {
	_, name = record.SplitTopic(name)
	return name == postedTopic
}

// producedIn counts the records of a batch that came from the producer.
func producedIn(b api.Batch) (records int64) {
	for _, r := range b.Ranges {
		if r.Topic == topic {
			records += r.Last - r.First + 1
		}
	}
	return records
}

// posted shows the posted records of the files that are new.
func (v *view) posted(f *fleet) {
	names, _ := filepath.Glob(filepath.Join(f.files(), "batch-*.jsonl"))
	if v.read == nil {
		v.read = map[string]bool{}
	}
	for _, name := range names {
		if !v.read[name] {
			v.read[name] = true
			v.postedIn(name)
		}
	}
}

func (v *view) postedIn(name string) {
	file, err := os.Open(name)
	if err != nil {
		return // the proof reports it
	}
	defer file.Close()
	lines, count := bufio.NewScanner(file), 0
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var r struct{ Topic, Value string }
		if !bytes.Contains(lines.Bytes(), []byte(postedTopic)) || json.Unmarshal(lines.Bytes(), &r) != nil || !isPosted(r.Topic) {
			continue
		}
		count++
		if count <= shownPosts {
			v.say("received over HTTP and delivered to %s: %.60q", filepath.Base(name), r.Value)
		}
	}
	if count > shownPosts {
		v.say("that file contains %d more records received over HTTP", count-shownPosts)
	}
}
