package format

import "forebay/sinks"

// SetWaitingBytes lowers the memory for waiting rows.
func (f *Format) SetWaitingBytes(n int) { f.waitingBytes = n }

// SetChunkBytes makes slices and pages smaller.
func (f *Format) SetChunkBytes(n int) { f.chunkBytes, f.sealBytes = n, n*f.sealBytes/f.chunkBytes }

// LetRestTakeMisfits does so although the mapping unwraps.
func (f *Format) LetRestTakeMisfits() { f.rest.TakesMisfits = true }

// ShareMapper lets all jobs call the mapper at the same time.
func (f *Format) ShareMapper() { f.clone = func() sinks.Mapper { return f.cfg.Mapper } }
