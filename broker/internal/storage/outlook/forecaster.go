package outlook

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/protocol/diskapi"
	"gregor/log"
)

// When the logs are measured, and when the disks and the timestamps are.
const (
	measureInterval             = 10 * time.Second
	firstSurvey, surveyInterval = 15 * time.Second, time.Minute
)

// Config is what a Forecaster reads. All fields are required.
type Config struct {
	NodeID      int32
	Catalog     *replica.Catalog
	Disks       *diskspace.Guard
	Maintenance *maintenance.Manager
	Now         func() time.Time // by which records age
	MachineNow  func() time.Time // for rates, which a correction of Now would distort
}

// Forecaster makes the forecasts of one broker.
type Forecaster struct {
	config Config
	future health.Latest

	mu       sync.Mutex // guards the following
	measured time.Time
	running  float64 // the seconds that have been measured
	replicas map[*log.Log]*meter
	others   map[string]*otherFiles // by the first log directory of the file system
}

// meter follows one replica.
type meter struct {
	history
	compactions compactions
	position    position
	isLive      bool // at the last measurement
	round       time.Time
}

// otherFiles follows what is not a log on one file system.
type otherFiles struct {
	history
	bytes    int64
	measured time.Time
}

// New returns a forecaster that has measured nothing.
func New(c Config) *Forecaster {
	return &Forecaster{config: c, replicas: map[*log.Log]*meter{}, others: map[string]*otherFiles{}}
}

// Start calls Measure and Survey regularly, until stop is called.
func (f *Forecaster) Start(supervisor *jobs.Supervisor) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	measure := func(context.Context) error { f.Measure(); return nil }
	meters := supervisor.Job(jobs.Spec{Symptom: "the growth of the logs cannot be measured", Fix: jobs.FixDisk})
	surveys := supervisor.Job(jobs.Spec{Symptom: "the use of the disks cannot be forecast", Fix: jobs.FixDisk})
	f.Measure()
	running.Go(func() { meters.Run(ctx, jobs.Schedule{First: measureInterval, Every: measureInterval}, measure) })
	running.Go(func() { surveys.Run(ctx, jobs.Schedule{First: firstSurvey, Every: surveyInterval}, f.Survey) })
	return func() {
		cancel()
		running.Wait()
	}
}

// Measure notes how far each log has grown. It touches no disk, and takes no lock of a log.
func (f *Forecaster) Measure() {
	topics := f.config.Catalog.Unsorted()
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.config.MachineNow()
	elapsed := now.Sub(f.measured).Seconds()
	if f.measured.IsZero() || elapsed < 0 {
		elapsed = 0
	} else if elapsed < 1 {
		return // too short for a rate; the next measurement covers it
	}
	f.measured = now
	f.running += elapsed
	for _, t := range topics {
		for _, p := range t.Partitions() {
			if p.Log != nil {
				f.measure(p, elapsed)
			}
		}
	}
	for l, m := range f.replicas {
		if m.round != now {
			delete(f.replicas, l)
		}
	}
}

func (f *Forecaster) measure(p *replica.Partition, elapsed float64) {
	m := f.replicas[p.Log]
	if m == nil {
		m = new(meter)
		f.replicas[p.Log] = m
	}
	// A replica that is not in sync copies at the speed of the network, and so does a restore.
	leadership := p.Leadership()
	isLive := (leadership.IsLeader || slices.Contains(leadership.ISR, f.config.NodeID)) && !p.Topic.Config().Restoring
	position := positionOf(p.Log)
	if isLive && m.isLive && elapsed > 0 {
		m.add(elapsed, position.appendedSince(m.position, p.Log))
	}
	// The broker's own topics hold the state of its clients, which does not grow with their writes.
	if isLive && p.Topic.Config().CleanupPolicy.Compact && !p.Topic.Internal {
		m.compactions.note(compactedOf(p.Log, m.latest.bytes))
	} else {
		m.compactions = compactions{}
	}
	m.position, m.isLive, m.round = position, isLive, f.measured
}

// Survey notes how far the other files on the disks have grown, and looks for timestamps that stop retention.
func (f *Forecaster) Survey(ctx context.Context) error {
	for _, space := range f.config.Disks.Spaces() {
		f.measureOthers(space)
	}
	f.future.Set(f.findFutureTimestamps(ctx))
	return nil
}

func (f *Forecaster) measureOthers(space diskspace.Space) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, o := f.config.MachineNow(), f.others[space.Dirs[0]]
	if o == nil {
		o = &otherFiles{measured: now}
		f.others[space.Dirs[0]] = o
	}
	switch elapsed := now.Sub(o.measured).Seconds(); {
	case elapsed > 0:
		o.add(elapsed, float64(space.Other-o.bytes))
	case elapsed == 0 && o.latest.at > 0:
		return
	}
	o.bytes, o.measured = space.Other, now
}

// Change has other bounds for some topics, by name.
type Change map[string]maintenance.Bounds

// Outlooks returns the outlook of each file system. It may read from the disks, until ctx ends.
func (f *Forecaster) Outlooks(ctx context.Context, visible Visible) (all []diskapi.Outlook, err error) {
	for _, space := range f.config.Disks.Spaces() {
		d := f.diskOf(space, nil)
		if d.totalRate(describing()) > 0 || slices.ContainsFunc(alarmRules(), d.mayFill) {
			if err := f.readLogs(ctx, d); err != nil {
				return nil, err
			}
		}
		all = append(all, d.describe(visible))
	}
	return all, nil
}

// Fillings returns the disks that will be full within a week, by their first log directory. It reads no log of a disk
// that would last even if nothing were deleted.
func (f *Forecaster) Fillings(ctx context.Context) (map[string]Filling, error) {
	all := map[string]Filling{}
	for _, space := range f.config.Disks.Spaces() {
		d := f.diskOf(space, nil)
		if !slices.ContainsFunc(alarmRules(), d.mayFill) {
			continue
		}
		if err := f.readLogs(ctx, d); err != nil {
			return nil, err
		}
		if p, ok := d.alarm(); ok {
			all[space.Dirs[0]] = Filling{p}
		}
	}
	return all, nil
}

// Share is what some topics take of one file system.
type Share struct {
	Growth  diskapi.Growth  `json:"growth"` // of them all, without a name
	Outlook diskapi.Outlook `json:"outlook"`
	// Compacted says that one of them is, so that new keys can raise their level.
	Compacted bool `json:"compacted,omitempty"`
}

// Shares returns the file systems on which the topics of a change grow, as they would be with these bounds.
func (f *Forecaster) Shares(ctx context.Context, change Change, visible Visible) (all []Share, err error) {
	for _, space := range f.config.Disks.Spaces() {
		d := f.diskOf(space, change)
		changed := slices.DeleteFunc(slices.Clone(d.topics), func(t *topic) bool {
			_, isChanged := change[t.name]
			return !isChanged || describing().topics(t.writes).rate == 0
		})
		if len(changed) == 0 {
			continue
		}
		if err := f.readLogs(ctx, d); err != nil {
			return nil, err
		}
		sum := flow{topic: &topic{}}
		for _, t := range changed {
			one := t.project(describing().topics(t.writes), false)
			sum.curve = append(sum.curve, one.curve...)
			sum.pace.rate += one.pace.rate
			sum.size += one.size
			sum.endless += one.endless
		}
		if sum.pace.rate > 0 {
			compacted := slices.ContainsFunc(changed, func(t *topic) bool { return t.bounds.Compacted })
			all = append(all, Share{Growth: sum.growth(), Outlook: d.describe(visible), Compacted: compacted})
		}
	}
	return all, nil
}

// diskOf copies the histories of a file system. The logs of its topics are left to readLogs.
func (f *Forecaster) diskOf(space diskspace.Space, change Change) *disk {
	d := &disk{Space: space, others: new(history)}
	for i, p := range space.Partitions {
		if i > 0 && p.Topic == space.Partitions[i-1].Topic {
			continue
		}
		bounds, isChanged := change[p.Topic.Name]
		if !isChanged {
			bounds = f.config.Maintenance.Bounds(p.Topic)
		}
		d.topics = append(d.topics, &topic{name: p.Topic.Name, internal: p.Topic.Internal, bounds: bounds})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	d.isMeasured = f.running >= shortestWindow
	if o := f.others[space.Dirs[0]]; o != nil {
		d.others = o.clone()
	}
	d.forEachReplica(func(t *topic, p *replica.Partition) {
		m := f.replicas[p.Log]
		if m == nil {
			m = new(meter)
		}
		t.writes, t.newKeys = append(t.writes, m.clone()), append(t.newKeys, m.compactions.newKeys())
	})
	return d
}

func (h history) clone() *history {
	h.points = slices.Clone(h.points)
	return &h
}

// forEachReplica relies on the partitions of a topic being next to each other.
func (d *disk) forEachReplica(visit func(*topic, *replica.Partition)) {
	n := 0
	for i, p := range d.Partitions {
		if i > 0 && p.Topic != d.Partitions[i-1].Topic {
			n++
		}
		visit(d.topics[n], p)
	}
}

// readLogs adds the segments. A log that cannot be read is offline or going away, and counts as staying as it is.
func (f *Forecaster) readLogs(ctx context.Context, d *disk) error {
	d.forEachReplica(func(t *topic, p *replica.Partition) {
		forecast, _ := p.Log.Forecast(ctx, log.Forever())
		quiet := t.writes[len(t.logs)].quiet()
		r := newReplicaLog(forecast, p.Log.CleanBelow(), f.config.Now().UnixMilli(), quiet)
		r.newKeys = t.newKeys[len(t.logs)]
		t.logs = append(t.logs, r)
	})
	return ctx.Err()
}
