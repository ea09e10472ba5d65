package hdfs

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"forebay/sinks/format"
	"forebay/sinks/store"
)

const (
	// stagingDir holds the temporary files, as _<random>-<base name>.tmp. Spark and Hive skip the
	// underscore, and a pattern such as **/*.parquet skips the suffix.
	stagingDir = "_forebay/_uploads/"
	// staleAfter is the age at which a temporary file that is of no batch counts as abandoned.
	staleAfter = 24 * time.Hour
)

// staging writes uploads as temporary files. No name is written twice, so nobody ever waits for
// the lease of a dead writer.
type staging struct {
	fs   *fileSystem
	home string

	mu sync.Mutex
	// streams holds the uploads of several parts that are under way, by ID.
	streams map[string]*stream
	tidied  time.Time
}

func newStaging(fs *fileSystem, home string) *staging {
	return &staging{fs: fs, home: path.Clean(home), streams: map[string]*stream{}}
}

// file returns the path of an upload. The ID in a damaged manifest cannot lead elsewhere.
func (s *staging) file(id string) string {
	return path.Join(s.home, stagingDir, "_"+path.Base(id)+".tmp")
}

// uploadOf is the reverse of file. The upload's name lacks its folder.
func uploadOf(entry status) (store.Upload, bool) {
	id, ok := strings.CutSuffix(strings.TrimPrefix(entry.Name, "_"), ".tmp")
	_, name, _ := strings.Cut(id, "-")
	return store.Upload{Name: name, ID: id}, ok
}

// sizeOf adds up the tags, which are the sizes of the parts.
func sizeOf(u store.Upload) (size int64) {
	for _, tag := range u.Tags {
		n, _ := strconv.ParseInt(tag, 10, 64) // a damaged tag gives a wrong size
		size += n
	}
	return size
}

// Begin implements [store.Uploads]. The file comes with the first part.
func (s *staging) Begin(ctx context.Context, name string) (string, error) {
	if err := s.tidy(ctx); err != nil {
		return "", redacted(err)
	}
	return rand.Text() + "-" + path.Base(name), nil
}

// tidy makes the directory and deletes abandoned files, at the first write and then daily. It
// leaves the files of batches to the sink, which knows whether a manifest needs them.
func (s *staging) tidy(ctx context.Context) error {
	s.mu.Lock()
	due := time.Since(s.tidied) > staleAfter
	s.mu.Unlock()
	if !due {
		return nil
	}
	if err := s.fs.makeDirs(ctx, s.home); err != nil {
		return err
	}
	entries, err := s.fs.readDir(ctx, path.Join(s.home, stagingDir), "_")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		u, ours := uploadOf(entry)
		if _, ofBatch := format.BatchOf(u.Name); ours && !ofBatch && time.Since(time.UnixMilli(entry.Modified)) > staleAfter {
			_ = s.Abort(ctx, u) // litter must not stop a delivery
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tidied = time.Now()
	return nil
}

// PutPart implements [store.Uploads]. It waits for the earlier parts.
func (s *staging) PutPart(ctx context.Context, _, id string, number int, content []byte) (string, error) {
	return strconv.Itoa(len(content)), redacted(s.streamOf(ctx, id).put(number, content))
}

// PutLastPart implements [store.Sequential].
func (s *staging) PutLastPart(ctx context.Context, _, id string, number int, content []byte) (string, error) {
	tag := strconv.Itoa(len(content))
	if number == 1 {
		return tag, redacted(s.write(ctx, id, payload{bytes.NewReader(content), int64(len(content))}))
	}
	to := s.streamOf(ctx, id)
	if err := to.put(number, content); err != nil {
		return "", redacted(err)
	}
	return tag, redacted(to.finish())
}

// streamOf starts an upload's stream with the first part that arrives. A failed stream stays
// until ctx ends, so that later parts get its error.
func (s *staging) streamOf(ctx context.Context, id string) *stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams[id] == nil {
		s.streams[id] = startStream(ctx, func(content payload) error { return s.write(ctx, id, content) })
		context.AfterFunc(ctx, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.streams, id)
		})
	}
	return s.streams[id]
}

// write creates an upload's file. A DataNode that refuses a large file hangs up while we still
// send, and its reason is lost. So write then asks again with a file of one byte.
func (s *staging) write(ctx context.Context, id string, content payload) error {
	err := s.fs.create(ctx, s.file(id), content)
	if !errors.Is(err, errBrokeOff) || ctx.Err() != nil {
		return err
	}
	probe := s.file(rand.Text() + "-probe")
	reason, refused := errors.AsType[*remoteError](s.fs.create(ctx, probe, payload{strings.NewReader("\n"), 1}))
	_ = s.fs.remove(ctx, probe) // or else tidy does
	if refused {
		return reason
	}
	return err
}

// Abort implements [store.Uploads].
func (s *staging) Abort(ctx context.Context, u store.Upload) error {
	return redacted(s.fs.remove(ctx, s.file(u.ID)))
}

// Unfinished implements [store.Uploads]. The names lack their folders.
func (s *staging) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	return func(yield func(store.Upload, error) bool) {
		entries, err := s.fs.readDir(ctx, path.Join(s.home, stagingDir), "_")
		if err != nil {
			yield(store.Upload{}, redacted(err))
		}
		for _, entry := range entries {
			if u, ok := uploadOf(entry); ok && !yield(u, nil) {
				return
			}
		}
	}
}
