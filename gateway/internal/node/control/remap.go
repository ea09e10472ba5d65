package control

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/replicate/peer"
	"forebay/sinks"
)

// Mappings rereads a sink's mapping from the configuration file, for `sinks resume`. That includes
// the keys that belong to its columns (see sinks.ColumnSettings). All other settings need a reload.
// All fields are required.
type Mappings struct {
	Lanes   *lanes.Set
	InForce *inforce.Config
	Logger  *slog.Logger
}

// rereadKind is the call that makes a node reread a sink's mapping. Its body is the sink's name.
const rereadKind = "rereadMapping"

// Serve offers the calls about mappings to the other nodes.
func (ops *Mappings) Serve() {
	hub := ops.Lanes.Hub()
	hub.Handle(rereadKind, func(ctx context.Context, call peer.Call, _ io.Writer) error {
		ops.rereadMapping(ctx, string(call.Request))
		return nil
	})
	hub.Handle(hashKeyKind, ops.writeHashKeyCheck)
	hub.Handle(checksumKind, func(ctx context.Context, call peer.Call, out io.Writer) error {
		return ops.writeChecksum(ctx, string(call.Request), out)
	})
}

// rereadEverywhere makes all reachable nodes reread the mapping. That includes followers, so a
// fail-over does not bring the old mapping back.
func (ops *Mappings) rereadEverywhere(ctx context.Context, name string) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() { ops.rereadMapping(ctx, name) })
	hub := ops.Lanes.Hub()
	if hub == nil {
		return
	}
	for _, p := range hub.Peers() {
		if !p.Reachable {
			continue
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, ops.Lanes.AskTimeout())
			defer cancel()
			if _, err := hub.Call(ctx, p.Node, rereadKind, []byte(name)); err != nil {
				ops.Logger.Warn("a peer failed to reread the sink's mapping; if you changed the mapping, resume the sink again or restart that node",
					"sink", name, "peer", p.Node, "error", err)
			}
		})
	}
}

// rereadMapping takes the sink's mapping from the file. A bad file does not stop the resume. The
// sink keeps its mapping, and shows the reason while it is blocked.
func (ops *Mappings) rereadMapping(ctx context.Context, name string) {
	s := ops.InForce.Setup()
	version := s.Versions[name]
	if version == nil {
		return
	}
	path := ops.InForce.First.Path()
	file, err := ops.rereadFile(ctx, s)
	if err == nil && file == nil {
		return
	}
	for {
		was := version.Remap.Load()
		now := &inforce.Remap{Settings: was.Settings, File: was.File, Rejected: err}
		if err == nil {
			now.Settings, now.Rejected = remapped(was.Settings, file.Sinks[name])
		}
		if now.Settings != was.Settings {
			now.File = file
		}
		if now.Rejected != nil {
			now.Rejected = fmt.Errorf("the mapping in %s was not applied at the last resume: %s", path, api.OneLine(now.Rejected))
		}
		if !version.Remap.CompareAndSwap(was, now) { // two resumes at once
			continue
		}
		if now.Rejected != nil {
			ops.Logger.Warn("the new mapping was not applied; the sink continues with its previous mapping", "sink", name, "reason", now.Rejected)
		} else if now.Settings != was.Settings {
			ops.Logger.Info("applying the sink's changed mapping", "sink", name, "file", path)
		}
		return
	}
}

// rereadFile returns nil and no error if the file came through a pipe, or is gone.
func (ops *Mappings) rereadFile(ctx context.Context, s *inforce.Setup) (*config.File, error) {
	path := ops.InForce.First.Path()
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
		return is, errors.New("the sink's topics or destination also changed; reload the configuration or restart the node")
	case is.Delivery == sinks.AtMostOnce.String(): // reopening it would cost a batch
		return is, errors.New("an at-most-once sink can only change its mapping at startup or during a reload; reload the configuration or restart the node")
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

// checksumKind is the call that asks for the checksum of a mapping in a node's file. Its body is the
// sink's name.
const checksumKind = "mappingChecksum"

// pending returns the settings that a resume would put in force. After an error they are the present
// ones, or nil if there are none.
func (ops *Mappings) pending(ctx context.Context, name string) (*config.Sink, error) {
	s := ops.InForce.Setup()
	version := s.Versions[name]
	if version == nil {
		return nil, fmt.Errorf("sink %q is not configured", name)
	}
	inForce := version.Remap.Load().Settings
	file, err := ops.rereadFile(ctx, s)
	if file == nil {
		return inForce, err
	}
	return remapped(inForce, file.Sinks[name])
}

// mappingPreview describes what a resume would do with a sink's mapping.
type mappingPreview struct {
	changed bool
	// rejected is the reason why this node would keep its current mapping.
	rejected error
	// elsewhere is the reason why another node might not end up with the same mapping.
	elsewhere error
}

func (ops *Mappings) preview(ctx context.Context, name string) mappingPreview {
	settings, err := ops.pending(ctx, name)
	if err != nil {
		return mappingPreview{rejected: err}
	}
	version := ops.InForce.Setup().Versions[name]
	return mappingPreview{
		changed:   version != nil && settings != version.Remap.Load().Settings,
		elsewhere: ops.checkFiles(ctx, name, destinations.MappingChecksum(settings)),
	}
}

func (ops *Mappings) writeChecksum(ctx context.Context, name string, out io.Writer) error {
	settings, err := ops.pending(ctx, name)
	if err == nil {
		_, err = fmt.Fprint(out, destinations.MappingChecksum(settings))
	}
	return err
}

// checkFiles fails unless every reachable node has a mapping with this checksum in its file.
func (ops *Mappings) checkFiles(ctx context.Context, name string, checksum uint32) error {
	hub := ops.Lanes.Hub()
	if hub == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout)
	defer cancel()
	for _, p := range hub.Peers() {
		if !p.Reachable {
			continue
		}
		switch theirs, err := hub.Call(ctx, p.Node, checksumKind, []byte(name)); {
		case err != nil:
			return fmt.Errorf("failed to check the mapping in the configuration file of %s: %w", p.Node, err)
		case string(theirs) != fmt.Sprint(checksum):
			return fmt.Errorf("the mapping in the configuration file of %s differs from the one on %s; make the same edit on every node", p.Node, ops.InForce.First.Node.ID)
		}
	}
	return nil
}
