package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/replicate/peer"
	"forebay/sinks"
)

// `sinks resume` rereads the sink's mapping from the configuration file, and the keys that belong
// to its columns (see sinks.ColumnSettings). All other settings take a reload.

// remap is what the last resume of a sink found. It is never changed.
type remap struct {
	// settings are in force. The pointer changes only when they do.
	settings *config.Sink
	// file is where a resume has found them. It is nil while they are those of the setup.
	file *config.File
	// rejected says why the file's mapping was not taken. It is nil if it was taken. It names
	// only the first problem, because the status has room for one line.
	rejected error
}

// rereadKind is the call that makes a node reread a sink's mapping. Its body is the sink's name.
const rereadKind = "rereadMapping"

func (ops *operations) serveReread(hub *peer.Hub) {
	hub.Handle(rereadKind, func(ctx context.Context, call peer.Call, _ io.Writer) error {
		ops.rereadMapping(ctx, string(call.Request))
		return nil
	})
	hub.Handle(checksumKind, func(ctx context.Context, call peer.Call, out io.Writer) error {
		return repairedSink{ops, string(call.Request)}.writeChecksum(ctx, out)
	})
}

// rereadEverywhere makes all reachable nodes reread the mapping. That includes followers, so a
// fail-over does not bring the old mapping back.
func (ops *operations) rereadEverywhere(ctx context.Context, name string) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() { ops.rereadMapping(ctx, name) })
	hub := ops.n.hub()
	if hub == nil {
		return
	}
	for _, p := range hub.Peers() {
		if !p.Reachable {
			continue
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
			defer cancel()
			if _, err := hub.Call(ctx, p.Node, rereadKind, []byte(name)); err != nil {
				ops.n.logger.Warn("a node has not read the sink's mapping again: if that was changed, resume once more or restart the node",
					"sink", name, "peer", p.Node, "error", err)
			}
		})
	}
}

// rereadMapping takes the sink's mapping from the file. A bad file does not stop the resume. The
// sink keeps its mapping, and shows the reason while it is blocked.
func (ops *operations) rereadMapping(ctx context.Context, name string) {
	s := ops.n.currentSetup()
	version := s.versions[name]
	if version == nil {
		return
	}
	path := ops.n.config.Path()
	file, err := ops.rereadFile(ctx, s)
	if err == nil && file == nil {
		return
	}
	for {
		was := version.remap.Load()
		now := &remap{settings: was.settings, file: was.file, rejected: err}
		if err == nil {
			now.settings, now.rejected = remapped(was.settings, file.Sinks[name])
		}
		if now.settings != was.settings {
			now.file = file
		}
		if now.rejected != nil {
			now.rejected = fmt.Errorf("the mapping in %s was not taken at the last resume: %s", path, api.OneLine(now.rejected))
		}
		if !version.remap.CompareAndSwap(was, now) { // two resumes at once
			continue
		}
		if now.rejected != nil {
			ops.n.logger.Warn("sink goes on with its former mapping", "sink", name, "reason", now.rejected)
		} else if now.settings != was.settings {
			ops.n.logger.Info("sink takes its changed mapping", "sink", name, "file", path)
		}
		return
	}
}

// rereadFile returns nil and no error if the file came through a pipe, or is gone.
func (ops *operations) rereadFile(ctx context.Context, s *setup) (*config.File, error) {
	path := ops.n.config.Path()
	var file *config.File
	var reading sinks.Stubborn // so that a hung disk does not block the resume
	ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout)
	defer cancel()
	err := reading.Do(ctx, func() (err error) {
		if info, missing := os.Stat(path); missing == nil && info.Mode().IsRegular() {
			file, err = s.File.Reload()
		}
		return err
	})
	if problems, ok := errors.AsType[config.Problems](err); ok {
		err = problems[:1]
	}
	if err != nil {
		return nil, err
	}
	return file, nil
}

// remapped returns the given settings with the mapping of file. It returns the same pointer if
// nothing changed, and on an error.
func remapped(is *config.Sink, file config.Sink) (*config.Sink, error) {
	next := sinkbuild.WithMappingOf(*is, file)
	switch {
	case reflect.DeepEqual(&next, is):
		return is, nil
	case !reflect.DeepEqual(next.Tables, file.Tables) || !slices.Equal(next.Selectors(), file.Selectors()):
		return is, errors.New("the sink's topics or destination changed too: restart the node, or reload its configuration")
	case is.Delivery == sinks.AtMostOnce.String(): // reopening it would cost a batch
		return is, errors.New("an at-most-once sink takes a new mapping at a start or a reload only: restart the node, or reload its configuration")
	}
	mapper, err := sinkbuild.Mapper(next.Mapping)
	if err == nil {
		_, err = sinkbuild.CheckSettings(next, mapper)
	}
	if err != nil {
		return is, firstJoined(err)
	}
	return &next, nil
}

// firstJoined returns the first of the errors that err joins, or else err.
func firstJoined(err error) error {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		return firstJoined(all.Unwrap()[0])
	}
	return err
}
