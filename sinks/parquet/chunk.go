package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

const (
	// Numbered pieces are joined until a page has pageRows rows, or pageValues values.
	pageRows, pageValues = 20_000, 100_000
	// maxEncoders bounds the goroutines that end one row group.
	maxEncoders = 4
	// A dictionary of a smaller share of its values' bytes is taken without a trial.
	surelySmall = 16
)

// page is a finished page, with its header.
type page struct {
	stats
	data  []byte
	sizes pageSizes
}

// chunk has the pages of one leaf in a row group. With a dictionary, all of them refer to it.
type chunk struct {
	dictionary *page
	pages      []page
}

// chunksOf finishes the pages of a row group. A large one takes several cores.
func (s *Schema) chunksOf(group []*Pages, codec Codec) ([]chunk, error) {
	var (
		chunks = make([]chunk, len(s.leaves))
		errs   = make([]error, min(len(group), runtime.GOMAXPROCS(0), maxEncoders))
		taken  atomic.Int64
		others sync.WaitGroup
	)
	work := func() (err error) {
		defer func() { // the caller cannot catch the panic of another goroutine
			if cause := recover(); cause != nil {
				err = fmt.Errorf("encoding a row group: %v: please report this bug\n%s", cause, debug.Stack())
			}
		}()
		b := chunkBuilder{encoder: s.takeEncoder(codec), group: group}
		for i := int(taken.Add(1)) - 1; i < len(chunks); i = int(taken.Add(1)) - 1 {
			b.leaf = s.leaves[i]
			if chunks[i], err = b.build(); err != nil {
				return fmt.Errorf("encoding column %q: %w", b.leaf.path[0], err)
			}
		}
		s.giveEncoder(b.encoder)
		return nil
	}
	for i := 1; i < len(errs); i++ {
		others.Go(func() { errs[i] = work() })
	}
	errs[0] = work()
	others.Wait()
	return chunks, errors.Join(errs...)
}

// chunkBuilder makes a chunk of the pieces of one leaf.
type chunkBuilder struct {
	*encoder
	group []*Pages
	leaf  *column
}

func (b *chunkBuilder) piece(i int) (x *piece, data []byte) {
	return &b.group[i].pieces[b.leaf.firstLeaf], b.group[i].data
}

// survey tells whether a dictionary is worth a try: if most values are numbered, or if both bounds
// recur. The latter finds values that take turns, such as polled devices. Those look unique in the
// sample of a piece.
func (b *chunkBuilder) survey() (plainBytes int, repeats bool) {
	var all stats
	numbered := 0
	for i := range b.group {
		x, _ := b.piece(i)
		all.add(b.leaf, &x.stats)
		plainBytes += x.plainBytes
		if x.numbered {
			numbered += x.plainBytes
		}
	}
	return plainBytes, 2*numbered > plainBytes || (all.leasts > 1 && all.greatests > 1)
}

// build keeps a dictionary if that saves space.
func (b *chunkBuilder) build() (chunk, error) {
	var tried chunk
	all, repeats := b.survey()
	if repeats {
		var err error
		tried, err = b.withDictionary(all)
		if err != nil || (tried.dictionary != nil && len(b.dictionary.values) < all/surelySmall) {
			return tried, err
		}
	}
	var plain chunk
	for next, done := 0, 0; next < len(b.group); {
		p, end, err := b.plainPage(next)
		if err != nil {
			return chunk{}, err
		}
		for plain.pages = append(plain.pages, p); next < end; next++ {
			x, _ := b.piece(next)
			done += x.plainBytes
		}
		if tried.dictionary != nil && done >= all/8 { // these pages stand for the others
			if float64(tried.size())/float64(all) < float64(plain.size())/float64(done) {
				return tried, nil
			}
			tried = chunk{}
		}
	}
	return plain, nil
}

func (c *chunk) size() (n int) {
	if c.dictionary != nil {
		n = len(c.dictionary.data)
	}
	for i := range c.pages {
		n += len(c.pages[i].data)
	}
	return n
}

func (b *chunkBuilder) beginPage() page {
	b.joined.reset()
	b.numbers = b.numbers[:0]
	return page{}
}

func (p *page) full() bool { return p.rows >= pageRows || p.values >= pageValues }

// join adds all but the values of a piece to the current page.
func (b *chunkBuilder) join(p *page, x *piece, data []byte) {
	p.add(b.leaf, &x.stats)
	levels := append(b.joined.definitions, x.definitions.in(data)...)
	for defined := b.leaf.defined; len(levels) < p.values; {
		levels = append(levels, defined)
	}
	b.joined.definitions, b.joined.repetitions = levels, append(b.joined.repetitions, x.repetitions.in(data)...)
}

// plainPage returns the page that begins with a piece, and the index of the piece after it.
func (b *chunkBuilder) plainPage(next int) (p page, end int, err error) {
	if x, data := b.piece(next); !x.numbered {
		return page{x.stats, x.page.in(data), x.sizes}, next + 1, nil
	}
	for p = b.beginPage(); next < len(b.group) && !p.full() && len(b.joined.values) < PagesBytes/2; next++ {
		x, data := b.piece(next)
		if !x.numbered {
			break
		}
		b.join(&p, x, data)
		distinct, offsets, values := x.distinct.in(data), append(b.lookup[:0], 0), b.joined.values
		for rest := distinct; len(rest) > 0; {
			_, rest = b.leaf.cutPlain(rest)
			offsets = append(offsets, int32(len(distinct)-len(rest)))
		}
		for rest := x.numbers.in(data); len(rest) > 0; rest = rest[numberBytes:] {
			n := int(binary.LittleEndian.Uint16(rest))
			values = append(values, distinct[offsets[n]:offsets[n+1]]...)
		}
		b.lookup, b.joined.values = offsets, values
	}
	p.data, p.sizes, err = b.appendPlainPage(nil, b.leaf, &b.joined)
	return p, next, err
}

// withDictionary returns no chunk if the dictionary outgrows its bounds, or if few values repeat.
func (b *chunkBuilder) withDictionary(plainBytes int) (c chunk, err error) {
	b.dictionary.reset()
	for next := 0; next < len(b.group); {
		p := b.beginPage()
		for ; next < len(b.group) && !p.full(); next++ {
			x, data := b.piece(next)
			b.join(&p, x, data)
			if fits, err := b.renumber(x, data, min(plainBytes-plainBytes/8, maxDictionaryBytes)); !fits {
				return chunk{}, err
			}
		}
		if p.data, p.sizes, err = b.appendNumbersPage(nil, b.leaf); err != nil {
			return chunk{}, err
		}
		c.pages = append(c.pages, p)
	}
	c.dictionary = &page{}
	c.dictionary.data, c.dictionary.sizes, err = b.appendDictionaryPage(nil, &b.dictionary)
	return c, err
}

// renumber adds the values of a piece to the current page, as numbers of the chunk's dictionary.
func (b *chunkBuilder) renumber(x *piece, data []byte, limit int) (fits bool, err error) {
	var rest []byte
	if !x.numbered {
		if x.plainBytes > keepBytes {
			return false, nil
		}
		if b.body, err = b.codec.Decode(b.body[:0], x.page.in(data)[x.sizes.header:]); err != nil {
			return false, err
		}
		b.numbers, rest = b.dictionary.appendNumbers(b.numbers, b.leaf, b.body[len(b.body)-x.plainBytes:], maxDictionaryEntries, limit)
		return len(rest) == 0, nil
	}
	if b.lookup, rest = b.dictionary.appendNumbers(b.lookup[:0], b.leaf, x.distinct.in(data), maxDictionaryEntries, limit); len(rest) > 0 {
		return false, nil
	}
	numbers := b.numbers
	for rest = x.numbers.in(data); len(rest) > 0; rest = rest[numberBytes:] {
		numbers = append(numbers, b.lookup[binary.LittleEndian.Uint16(rest)])
	}
	b.numbers = numbers
	return true, nil
}
