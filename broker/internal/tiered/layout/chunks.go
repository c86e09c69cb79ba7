package layout

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/tiered/objectstore"
)

// Limits of compressed segments, which bound the memory of one reader.
const (
	maxChunkBytes = 32 << 20
	maxChunks     = 1 << 16
)

// chunkIndex is the manifest's account of how the segment was cut up.
type chunkIndex struct {
	Type      string `json:"type"`
	ChunkSize int32  `json:"originalChunkSize"`
	FileSize  int32  `json:"originalFileSize"`
	// StoredSize and LastStoredSize belong to the type "fixed", and StoredSizes to "variable".
	StoredSize     int32  `json:"transformedChunkSize"`
	LastStoredSize int32  `json:"finalTransformedChunkSize"`
	StoredSizes    []byte `json:"transformedChunks,omitempty"`
}

// chunks locates the zstd frames of a compressed log object.
type chunks struct {
	size      int64   // of each chunk but the last, before compression
	positions []int64 // of each frame, and of the end
}

func newDecoder(r io.Reader, limit uint64) (*zstd.Decoder, error) {
	return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(limit))
}

// locate decodes StoredSizes. It is a zstd frame with the count, then a base, a width and the differences from that
// base for all sizes but the last, and then the last size in full.
func (x chunkIndex) locate() (*chunks, error) {
	c := &chunks{size: int64(x.ChunkSize), positions: []int64{0}}
	count := max(1, (int64(x.FileSize)+c.size-1)/c.size)
	if x.Type != "variable" || c.size > maxChunkBytes || count > maxChunks {
		return nil, fmt.Errorf("cannot read %d compressed chunks of type %.20q with %d bytes each", count, x.Type, c.size)
	}
	decoder, err := newDecoder(nil, maxManifestBytes)
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	data, err := decoder.DecodeAll(x.StoredSizes, nil)
	r := kbin.Reader{Src: data}
	valid := err == nil && int64(r.Int32()) == count
	var base, end int64
	var width int
	if count > 1 {
		base, width = int64(r.Uint32()), int(r.Int8())
		valid = valid && 1 <= width && width <= 4
	}
	for i := int64(1); valid && i < count; i++ {
		var difference int64
		for _, b := range r.Span(width) {
			difference = difference<<8 | int64(b)
		}
		end += base + difference
		c.positions = append(c.positions, end)
	}
	c.positions = append(c.positions, end+int64(r.Uint32()))
	if !valid || !r.Ok() {
		return nil, errors.New("the sizes of the chunks in the manifest are damaged")
	}
	return c, nil
}

// OpenLog reads n bytes of the segment, starting at from, with one request.
func (m *Manifest) OpenLog(ctx context.Context, store objectstore.Store, from, n int64) (io.ReadCloser, error) {
	key, c := m.Segment.Log(), m.chunks
	switch {
	case from < 0 || n < 0 || n > m.Size-from:
		return nil, fmt.Errorf("cannot read %d bytes at position %d of %s, which has %d", n, from, key, m.Size)
	case n == 0:
		return io.NopCloser(strings.NewReader("")), nil
	case c == nil:
		return store.Get(ctx, key, from, n)
	}
	start, end := c.positions[from/c.size], c.positions[(from+n-1)/c.size+1]
	body, err := store.Get(ctx, key, start, end-start)
	if err != nil {
		return nil, err
	}
	decoder, err := newDecoder(body, maxChunkBytes)
	if err != nil {
		return nil, errors.Join(err, body.Close())
	}
	r := &decompressed{rest: io.LimitedReader{R: decoder, N: from%c.size + n}, decoder: decoder, body: body}
	if _, err := io.CopyN(io.Discard, r, from%c.size); err != nil {
		return nil, errors.Join(fmt.Errorf("reading %s: %w", key, err), r.Close())
	}
	return r, nil
}

// decompressed reads an exact number of bytes from consecutive frames.
type decompressed struct {
	rest    io.LimitedReader
	decoder *zstd.Decoder
	body    io.Closer
}

func (d *decompressed) Read(p []byte) (int, error) {
	n, err := d.rest.Read(p)
	if err == io.EOF && d.rest.N > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (d *decompressed) Close() error {
	d.decoder.Close()
	return d.body.Close()
}
