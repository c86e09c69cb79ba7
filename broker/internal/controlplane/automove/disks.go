package automove

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
	"gregor/internal/protocol/placement"
)

// describeTimeout is how long a broker has to describe its disks.
const describeTimeout = 5 * time.Second

// Describe sends DescribeLogDirs to a broker, which may be this one.
type Describe func(ctx context.Context, broker int32, req *kmsg.DescribeLogDirsRequest) (kmsg.Response, error)

// DescribeWith returns a Describe that asks the other brokers through peers, and this one through local.
func DescribeWith(self int32, peers cluster.Client, local func(*kmsg.DescribeLogDirsRequest) kmsg.Response) Describe {
	return func(ctx context.Context, broker int32, req *kmsg.DescribeLogDirsRequest) (kmsg.Response, error) {
		if broker != self {
			return peers.Request(ctx, broker, req)
		}
		done := make(chan kmsg.Response, 1)
		go func() { done <- local(req) }() // a disk that hangs must not keep the broker from stopping
		select {
		case resp := <-done:
			return resp, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Usage is what a broker says about its disks.
type Usage struct {
	Disk placement.Disk
	// Closed means that all its log directories are offline or cordoned.
	Closed bool
	Sizes  map[placement.ID]int64
}

// readDisks fills v.usage with the sizes of the given partitions, or of all for nil.
func (r *run) readDisks(ctx context.Context, v *view, partitions []placement.ID) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	fit := where(r.brokers, func(b Broker) bool { return b.Fit })
	usages, errs := make([]Usage, len(fit)), make([]error, len(fit))
	var requests sync.WaitGroup
	for i, b := range fit {
		requests.Go(func() {
			var resp kmsg.Response
			if resp, errs[i] = r.Describe(ctx, b.ID, describeRequest(partitions)); errs[i] == nil {
				usages[i], errs[i] = usageOf(resp.(*kmsg.DescribeLogDirsResponse))
			}
		})
	}
	requests.Wait()
	v.usage = map[int32]Usage{}
	var mute []int32
	for i, b := range fit {
		if errs[i] == nil {
			usages[i].Disk = usable(usages[i].Disk, b.Full, r.conf.Disk)
			v.usage[b.ID] = usages[i]
			continue
		}
		if _, known := r.mute[b.ID]; !known {
			r.Logger.Info("a broker gets no automatic moves until it describes its disks", "broker", b.ID, "error", errs[i])
		}
		mute = append(mute, b.ID)
	}
	v.track(r.mute, mute)
}

// usable takes from a disk what a write stop below the default keeps free. Otherwise a plan would fill the disk up to the
// stop, be taken back, and be made again.
func usable(d placement.Disk, full bool, stop config.Disk) placement.Disk {
	const defaultStopPercent = 97
	var reserve int64
	if stop.StopPercent > 0 {
		reserve = d.Total / 100 * max(defaultStopPercent-stop.StopPercent, 0)
	}
	if stop.StopFreeBytes >= 0 {
		reserve = min(reserve, stop.StopFreeBytes)
	}
	if d.Total, d.Free = d.Total-reserve, max(d.Free-reserve, 0); full {
		d.Free = 0
	}
	return d
}

func describeRequest(partitions []placement.ID) *kmsg.DescribeLogDirsRequest {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	if partitions != nil {
		req.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	}
	for _, id := range partitions {
		i := slices.IndexFunc(req.Topics, func(t kmsg.DescribeLogDirsRequestTopic) bool { return t.Topic == id.Topic })
		if i < 0 {
			i, req.Topics = len(req.Topics), append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: id.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, id.Partition)
	}
	return req
}

func usageOf(resp *kmsg.DescribeLogDirsResponse) (Usage, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return Usage{}, fmt.Errorf("the user of the brokers needs DESCRIBE on the cluster: %w", err)
	}
	u := Usage{Sizes: map[placement.ID]int64{}}
	var open []placement.Disk
	for _, dir := range resp.Dirs {
		if dir.ErrorCode == 0 && !dir.IsCordoned {
			open = append(open, placement.Disk{Total: dir.TotalBytes, Free: dir.UsableBytes})
		}
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					u.Sizes[placement.ID{Topic: t.Topic, Partition: p.Partition}] = p.Size
				}
			}
		}
	}
	u.Disk, u.Closed = placement.SumDisks(open), len(open) == 0
	return u, nil
}

// size returns the size of the largest replica that is in sync.
func (v *view) size(p *Partition) (size int64) {
	for _, id := range p.ISR {
		size = max(size, v.usage[id].Sizes[p.ID])
	}
	return size
}

// disk returns the disk of a broker as it will be when the moves in progress have copied their data.
func (r *run) disk(v *view, id int32) placement.Disk {
	d := v.usage[id].Disk
	for _, m := range r.state.Moves {
		if p := v.byID[m.ID]; p != nil && slices.Contains(m.Added(), id) {
			d.Free -= max(v.size(p)-v.usage[id].Sizes[m.ID], 0)
		}
	}
	return d
}
