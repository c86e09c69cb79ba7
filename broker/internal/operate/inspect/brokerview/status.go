package brokerview

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/outlook"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
	"gregor/log/logdir"
)

// Config is what the answers read.
type Config struct {
	NodeID    int32
	Settings  func() *config.Server
	ClusterID string
	Version   string
	Catalog   *replica.Catalog
	Dirs      *logdir.Set
	Disks     *diskspace.Guard
	Outlook   *outlook.Forecaster
	Listeners *listeners.Set
	// InterBrokerListener is the name of the listener that clients should use only if there is no other.
	InterBrokerListener string
	History             *history.Recorder    // nil without a console
	Quorum              func() roster.Status // nil without the built-in quorum
	Now                 func() time.Time
	Checks              func() []problem.Problem
	// HasACLs says that a user who may see a group may lack the right to see its topics.
	HasACLs bool
	// SampleEnds is that of groupexplain.Config.
	SampleEnds func(context.Context)
}

const (
	askStatus    = relay.Question[struct{}, status](diskapi.DescribeBroker)
	askProblems  = protocol.BrokerProblems
	askHealth    = protocol.ClusterProblems
	askFindings  = relay.Question[struct{}, findings]("brokers.findings")
	askPlacement = relay.Question[struct{}, placement]("brokers.placement")
	askBootstrap = relay.Question[struct{}, Bootstrap]("brokers.bootstrap")
)

// Register answers the questions of this package. The broker's uptime counts from this call.
func Register(registry *relay.Registry, c Config) *Reporter {
	a := &Reporter{Config: c, registry: registry, started: c.Now()}
	relay.Answer(registry, askStatus, a.status)
	relay.Answer(registry, askProblems, a.ownProblems)
	relay.Answer(registry, askFindings, a.answerFindings)
	relay.Answer(registry, askHealth, a.health)
	relay.AnswerLocally(registry, askPlacement, func(_ context.Context, req api.Request, _ struct{}) (placement, error) {
		return a.placement(req), nil
	})
	relay.AnswerLocally(registry, askBootstrap, a.bootstrap)
	return a
}

// Reporter answers for one broker.
type Reporter struct {
	Config
	registry *relay.Registry
	started  time.Time
	sampled  health.Latest
	// filling has the disks that Sample found to be filling. What is said of them depends on who asks.
	filling atomic.Pointer[[]fillingDir]
}

// status is what only a broker itself knows.
type status struct {
	Process
	Endpoints []Endpoint
	Sample    history.Current
	findings
}

// Process is what a broker that answers says about itself.
type Process struct {
	Version  string    `json:"version"`
	Started  time.Time `json:"started"`
	UptimeMs int64     `json:"uptime_ms"`
	// Traffic is nil if the broker has no console, and therefore does not measure it.
	Traffic *history.Rates `json:"traffic,omitempty"`
	LogDirs []LogDir       `json:"log_dirs"`
}

// LogDir is one of log.dirs.
type LogDir struct {
	Path string `json:"path"`
	// Error says why the directory is offline. The other fields are then 0.
	Error    string `json:"error,omitempty"`
	Replicas int    `json:"replicas"`
	LogBytes int64  `json:"log_bytes"`
	// TotalBytes and FreeBytes are those of the file system, which other directories may share.
	// While Stopped is set, FreeBytes leaves out the room that a copy has borrowed.
	TotalBytes int64 `json:"total_bytes"`
	FreeBytes  int64 `json:"free_bytes"`
	// OtherBytes is what files other than the logs use on the file system. Release 0.7 leaves it 0.
	OtherBytes int64 `json:"other_bytes"`
	// FullInMs is set only if the disk will be full within a week at a rate that has lasted.
	FullInMs *int64 `json:"full_in_ms,omitempty"`
	// Outlook is that of the file system. It is nil if that has no size or is slow to read, and before release 0.9.
	Outlook *diskapi.Outlook `json:"outlook,omitempty"`
	// Stopped is set while the disk is above gregor.disk.write.stop.percent.
	Stopped *WriteStop `json:"write_stop,omitempty"`
}

// WriteStop describes a disk that takes no records from producers.
type WriteStop struct {
	ResumeFreeBytes int64 `json:"resume_free_bytes"`
	// LargestTopics lists those that the user may describe, with their sizes.
	LargestTopics string `json:"largest_topics"`
	// Fix names the steps that free enough space. Release 0.7 leaves it empty.
	Fix string `json:"fix"`
}

// Used returns the share of the file system that is in use, from 0 to 1.
func (d LogDir) Used() float64 {
	if d.TotalBytes <= 0 {
		return 0
	}
	return 1 - float64(d.FreeBytes)/float64(d.TotalBytes)
}

func (a *Reporter) status(ctx context.Context, req api.Request, _ struct{}) (status, error) {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		return status{}, err
	}
	s := status{Sample: a.History.Current(), Endpoints: endpointsOf(a.Listeners.Registered())}
	s.findings = a.findings(a.placement(req))
	s.Problems = visibleTo(req, s.Problems)
	s.Process = Process{
		Version: cmp.Or(a.Version, "unknown"), LogDirs: []LogDir{},
		Started: a.started.UTC().Truncate(time.Millisecond), UptimeMs: max(a.Now().Sub(a.started).Milliseconds(), 0),
	}
	if !s.Problems.Has(problem.DiskStalled) { // the locks of logs may then be held
		s.LogDirs = a.logDirs(req)
		a.addOutlooks(ctx, req, s.LogDirs)
	}
	if a.History != nil {
		s.Traffic = new(s.Sample.Rates)
	}
	return s, nil
}

func (a *Reporter) logDirs(req api.Request) []LogDir {
	var dirs []LogDir
	for _, st := range a.Dirs.Status() {
		if st.Err != nil {
			dirs = append(dirs, LogDir{Path: st.Path, Error: st.Err.Error()})
			continue
		}
		d := LogDir{Path: st.Path, Replicas: len(st.Partitions), TotalBytes: st.Usage.Total, FreeBytes: st.Usage.Free}
		for _, p := range st.Partitions {
			if l := p.Log(); l != nil {
				d.LogBytes += l.Size()
			}
		}
		d.OtherBytes = a.Disks.OtherBytes(st.Path, st.Usage)
		if stop := a.Disks.Stopped(st.Path); stop != nil {
			d.Stopped = newWriteStop(stop, req)
			d.FreeBytes = stop.Free // without the room that a copy has borrowed
		}
		dirs = append(dirs, d)
	}
	return dirs
}
