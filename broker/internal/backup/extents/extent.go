package extents

import (
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Prefix begins the key of every pack. The pack's number follows it.
const Prefix = "gregor-backup/records/"

// Pack is an object with extents.
type Pack struct {
	// Number is that of the next backup at the time of the upload.
	Number int64
	Random int64
	Size   int64
	// Time is when it was stored, in Unix seconds.
	Time uint32
	// Rewritten says that its extents have replaced others.
	Rewritten bool
}

// Key returns the key of the object.
func (p Pack) Key() string { return fmt.Sprintf("%s%020d-%016x.pack", Prefix, p.Number, p.Random) }

// Span is the offsets from From up to, but not including, To.
type Span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Extent has the batches of a span. The first may begin below the span, if the log start was inside it. If compaction
// has left no batch, Size is 0 and there is no pack.
type Extent struct {
	Span
	Pack      Pack
	Pos, Size int32
	// Checksum also covers the offsets and leader epochs, which those of the batches do not.
	Checksum uint32
	Last     BatchID
}

// BatchID tells a batch from one that another history of the log has at the same offset.
type BatchID struct {
	LeaderEpoch int32 `json:"leader_epoch"`
	// Checksum is that of the header, which includes the checksum of the records.
	Checksum uint32 `json:"checksum"`
}

func checksum(before uint32, data []byte) uint32 { return crc32.Update(before, crc32.IEEETable, data) }

// MarshalText returns varints in base64, which take a fifth of the space of JSON objects.
func (l List) MarshalText() ([]byte, error) {
	var b []byte
	for _, e := range l {
		b = kbin.AppendVarlong(b, e.From)
		b = kbin.AppendVarlong(b, e.To-e.From)
		b = kbin.AppendVarlong(b, e.Pack.Number)
		b = kbin.AppendInt64(b, e.Pack.Random)
		b = kbin.AppendVarlong(b, e.Pack.Size)
		b = kbin.AppendUint32(b, e.Pack.Time)
		b = kbin.AppendBool(b, e.Pack.Rewritten)
		b = kbin.AppendVarint(b, e.Pos)
		b = kbin.AppendVarint(b, e.Size)
		b = kbin.AppendUint32(b, e.Checksum)
		b = kbin.AppendVarint(b, e.Last.LeaderEpoch)
		b = kbin.AppendUint32(b, e.Last.Checksum)
	}
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

// UnmarshalText reverses MarshalText.
func (l *List) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	*l = nil
	for in := (kbin.Reader{Src: b}); len(in.Src) > 0; {
		from := in.Varlong()
		e := Extent{
			Span: Span{from, from + in.Varlong()},
			Pack: Pack{in.Varlong(), in.Int64(), in.Varlong(), in.Uint32(), in.Bool()},
			Pos:  in.Varint(), Size: in.Varint(), Checksum: in.Uint32(),
			Last: BatchID{in.Varint(), in.Uint32()},
		}
		if !in.Ok() || e.From < 0 || e.To <= e.From || e.Pos < 0 || e.Size < 0 {
			return errors.New("an extent is not valid")
		}
		*l = append(*l, e)
	}
	return nil
}
