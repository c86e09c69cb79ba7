package leader_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
	"gregor/log"
)

// record is stored as its time, which is unique.
type record struct {
	epoch int32
	time  int64
}

func encode(records []record) (b []byte) {
	for _, r := range records {
		b = binary.BigEndian.AppendUint64(b, uint64(r.time))
	}
	return b
}

// replica is a log. It remembers the records below its local start only for the checks.
type replica struct {
	records []record
	start   int64
	bases   []int64 // of the local segments
}

func (r *replica) end() int64        { return int64(len(r.records)) }
func (r *replica) localStart() int64 { return max(r.start, r.bases[0]) }

func (r *replica) lineage() segments.Lineage {
	l := segments.Lineage{End: r.end()}
	for i, record := range r.records {
		if i == 0 || record.epoch != r.records[i-1].epoch {
			l.Epochs = append(l.Epochs, log.EpochStart{Epoch: record.epoch, Start: int64(i)})
		}
	}
	return l
}

func (r *replica) roll() {
	if r.bases[len(r.bases)-1] < r.end() {
		r.bases = append(r.bases, r.end())
	}
}

func (r *replica) truncate(end int64) {
	r.records, r.start = slices.Clone(r.records[:min(end, r.end())]), min(r.start, end)
	if r.bases = slices.DeleteFunc(r.bases, func(base int64) bool { return base > end }); len(r.bases) == 0 {
		r.bases = []int64{end}
	}
}

// process is a broker during one session: its log, its journal and its way to the store. world.mu guards it.
type process struct {
	objectstore.Store
	*replica
	world          *world
	session        *leader.Session
	purges         bool
	ended, crashed bool
	table          *segments.Table
	known          segments.Known
}

var errLost = errors.New("the request was lost")

type randomKey struct{}

func randomOf(ctx context.Context) *rand.Rand { return ctx.Value(randomKey{}).(*rand.Rand) }

// call runs f after others have had their turn. The process may crash before or after it, and either message may be lost.
func (p *process) call(ctx context.Context, f func() error) error {
	if err := p.travel(ctx); err != nil {
		return err
	}
	return errors.Join(f(), p.travel(ctx))
}

func (p *process) travel(ctx context.Context) error {
	random := randomOf(ctx)
	pause(ctx, 100*time.Millisecond)
	defer p.world.lock()()
	p.crashed = p.crashed || !p.world.calm && random.IntN(400) == 0
	if p.crashed || !p.world.calm && random.IntN(100) == 0 {
		return errLost
	}
	return nil
}

func (p *process) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	return p.call(ctx, func() error { return p.Store.Put(ctx, key, body, size) })
}

func (p *process) Delete(ctx context.Context, key string) error {
	return p.call(ctx, func() error { return p.Store.Delete(ctx, key) })
}

func (p *process) Known() segments.Known {
	defer p.world.lock()()
	return p.known
}

func (p *process) Load(ctx context.Context) (*segments.Set, error) {
	err := p.call(ctx, func() (err error) {
		defer p.world.lock()()
		if !p.world.calm && p.known.Set != nil && randomOf(ctx).IntN(20) == 0 {
			return nil // a deposed coordinator answers
		}
		for complete := false; !complete && err == nil; {
			complete, err = p.table.Merge(p.world.table.Set().Since(p.table.Cursor(), 3))
		}
		p.known = segments.Known{Set: p.table.Set(), At: time.Now()}
		return err
	})
	return p.Known().Set, err
}

func (p *process) Append(ctx context.Context, epoch int32, version int64, all []segments.Record) (next int64, err error) {
	w := p.world
	err = p.call(ctx, func() (err error) {
		defer w.lock()()
		if !w.calm && randomOf(ctx).IntN(30) == 0 {
			w.late = append(w.late, func() { _, _ = w.append(epoch, version, all) })
			return errLost
		}
		next, err = w.append(epoch, version, all)
		return err
	})
	return next, err
}

func (p *process) Err() error {
	defer p.world.lock()()
	if p.ended || p.crashed {
		return leader.ErrEnded
	}
	return nil
}

func (p *process) Local(context.Context) (plan.Local, error) {
	defer p.world.lock()()
	now := time.Now().UnixMilli()
	l := plan.Local{
		Start: p.start, LocalStart: p.localStart(), Stable: p.end(), Lineage: p.lineage(), Copy: !p.purges, Purge: p.purges,
		Now: now, Retention: plan.Retention{Ms: p.world.retentionMs, Bytes: -1, AsOf: now},
	}
	for i, next := range append(slices.Clone(p.bases[1:]), p.end()) {
		l.Segments = append(l.Segments, log.SegmentForecast{Base: p.bases[i], Next: next})
	}
	return l, nil
}

func (p *process) MoveStart(offset int64) error {
	defer p.world.lock()()
	p.start = max(p.start, offset)
	return nil
}

func (p *process) HasBatch(offset int64, crc uint32) (bool, error) {
	defer p.world.lock()()
	return uint32(p.records[offset].time) == crc, nil
}

func (p *process) Export(from int64) (leader.Export, error) {
	defer p.world.lock()()
	i, _ := slices.BinarySearch(p.bases, from+1)
	data := encode(p.records[from:p.bases[i]])
	extent := log.Extent{Start: from, Next: p.bases[i], Bytes: int64(len(data))}
	return export{io.NopCloser(bytes.NewReader(data)), extent, p.records[extent.Next-1]}, nil
}

type export struct {
	io.ReadCloser
	extent log.Extent
	last   record
}

func (e export) Extent() log.Extent { return e.extent }

func (e export) Finish() (log.Exported, error) {
	return log.Exported{MaxTimestamp: e.last.time, LastBatchCRC: uint32(e.last.time)}, nil
}
