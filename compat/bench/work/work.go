package work

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/internal/producerperf"
	"gregor/compat/bench/internal/volume"
	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

// Values are the figures of one run, by the key of their report.Metric.
type Values map[string]float64

// Stage says what a workload runs on.
type Stage int

// The stages.
const (
	Stream     Stage = iota // brokers that live through all workloads of the stage
	Partitions              // the same, on fresh brokers, with 1,000 partitions
	Start                   // the workload starts brokers itself
	Cluster                 // three brokers that live through all workloads of the stage
	Shared                  // as Stream, with two log directories and a cleaner that starts at once
	Secure                  // as Stream, with the load on a TLS listener
)

// Kind returns the kind of broker that lives through the stage.
func (s Stage) Kind(k *target.Kind) (*target.Kind, error) {
	switch s {
	case Shared:
		return k.WithTwoDirs().With("log.cleaner.backoff.ms=200"), nil
	case Secure:
		return k.WithTLS()
	}
	return k, nil
}

// Workload is one of the measurements.
type Workload struct {
	Name  string
	Stage Stage
	Run   func(*Env) (Values, error)
	Old   bool // about requests that the newest Kafka does not serve
	Alone bool // runs on gregor only
	Long  bool // needs a longer window in the summary, because a cache or a commit log absorbs the first seconds
	// Cold is set if the stage's warm-up leaves the code for this workload uncompiled in a JVM.
	Cold bool
	// NoSyncs is set if Kafka's flush.messages has no bearing on the figures.
	NoSyncs bool
	// AllRounds is set if one run takes all of Env.Rounds and gives their figures to Env.Recorder.
	AllRounds bool
	// OwnCluster is set if a workload of stage Cluster starts its gregors itself. Kafka's warm cluster is still given.
	OwnCluster bool
}

// All returns the workloads in the order in which they run within their stages.
func All() []Workload {
	small := []Workload{
		{Name: "ack", Stage: Stream, Run: ack},
		{Name: "ack-6", Stage: Stream, Run: ack6},
		{Name: "end-to-end", Stage: Stream, Run: endToEnd},
		{Name: "producers-2000", Stage: Stream, Run: manyProducers, Cold: true},
		{Name: "tail-10", Stage: Stream, Run: tail10},
		{Name: "raw-produce-1x1k", Stage: Stream, Run: rawProduce1x1k},
	}
	single := []Workload{
		{Name: "produce-1k", Stage: Stream, Run: produce1k},
		{Name: "produce-100b", Stage: Stream, Run: produce100b},
		{Name: "produce-wide", Stage: Stream, Run: produceWide},
		compressedWorkload("produce-lz4", kgo.Lz4Compression(), largeConns),
		compressedWorkload("produce-lz4-40", kgo.Lz4Compression(), 40/inFlight),
		compressedWorkload("produce-snappy", kgo.SnappyCompression(), largeConns),
		compressedWorkload("produce-zstd", kgo.ZstdCompression(), largeConns),
		compressedWorkload("produce-gzip", kgo.GzipCompression(), largeConns),
		{Name: "produce-one-in-flight", Stage: Stream, Run: produceOneInFlight, Long: true, Cold: true},
		{Name: "raw-produce-8x64k", Stage: Stream, Run: rawProduce8x64k},
		{Name: "raw-fetch", Stage: Stream, Run: rawFetch, NoSyncs: true},
		{Name: "old-backlog", Stage: Stream, Run: oldBacklog, NoSyncs: true},
		{Name: "backlog", Stage: Stream, Run: coldBacklog},
		{Name: "fetch-v2", Stage: Stream, Run: fetchV2, Old: true},
		{Name: "groups-1000", Stage: Stream, Run: groups1000},
		{Name: "transactions", Stage: Stream, Run: transactions, Cold: true},
		{Name: "share-workers", Stage: Stream, Run: shareWorkers, Cold: true},
		{Name: "consumer-group-1000", Stage: Start, Run: consumerGroup1000},
		{Name: "streams-group-100", Stage: Start, Run: streamsGroup100},
		{Name: "partitions-1000", Stage: Partitions, Run: partitions1000},
		{Name: "compact-10m", Stage: Start, Run: compact10m, Old: true},
		{Name: "retention-1000", Stage: Partitions, Run: retention1000},
		{Name: "start-empty", Stage: Start, Run: startEmpty, NoSyncs: true},
		{Name: "start-1000", Stage: Start, Run: start1000},
		{Name: "zookeeper-start-2000", Stage: Start, Run: zookeeperStart, Old: true},
		{Name: "zookeeper-create-1000", Stage: Start, Run: zookeeperCreate, Old: true},
	}
	return slices.Concat(small, filesystemWorkloads(), single, volumeWorkloads(), besideWorkloads(), []Workload{
		{Name: "tls-produce", Stage: Secure, Run: tlsProduce},
		{Name: "tls-fetch", Stage: Secure, Run: tlsFetch, Cold: true, NoSyncs: true},
		{Name: "tls-idle", Stage: Start, Run: tlsIdle},
		{Name: "acls-100000", Stage: Start, Run: acls100000, Alone: true},
		{Name: "file-limit", Stage: Start, Run: fileLimit, Alone: true},
		{Name: "replication-produce", Stage: Cluster, Run: replicationProduce},
		replicationAck("replication-ack", ackRate),
		replicationAck("replication-ack-500", 500),
		{Name: "replication-create", Stage: Cluster, Run: replicationCreate},
		{Name: "volume-replication", Stage: Cluster, Run: volumeReplication, OwnCluster: true},
		{Name: FullLoad, Stage: Cluster, Run: fullLoad},
	}, failoverWorkloads(), clusterWorkloads(), crowdedWorkloads(), scaleWorkloads())
}

// Env is what a run gets: the broker (or, in stage Start, the kind of broker and a directory) and the times.
type Env struct {
	Broker *target.Broker
	Kind   *target.Kind
	Dir    string
	Warm   time.Duration // load before measuring
	Window time.Duration // measured load
	Quick  bool
	Perf   string // folder for perf profiles of the broker; empty: none
	Name   string // of the run, for files
	Keeper string // folder with the jars of a Kafka that has a ZooKeeper

	ClusterConfig target.ClusterConfig // for a workload that starts three brokers itself
	Cluster       *target.Cluster      // in stage Cluster, where Broker is one of its brokers
	Duration      time.Duration        // of FullLoad and of the load beside a backup; 0: not given

	Scale   float64 // factor for sizes; see Scaled
	Rate    float64 // MB/s of a load at fixed times; 0: the workload's own
	Cache   string  // folder for downloads
	PeerDir string  // folder for a mirror's source or an object store

	WarmLimit time.Duration // bounds the warm-up of a JVM; 0: none

	Brief    bool          // leaves out slow figures that the summary does not show
	Rounds   int           // for a workload with AllRounds
	Recorder Recorder      // may be nil, except for such a workload
	Settler  *disk.Settler // nil: Settle only syncs

	Round    int                  // counts from 0
	Unsynced bool                 // the broker acknowledges from the page cache
	Volume   volume.Limits        // of the emulated volumes
	Java     *producerperf.Client // nil: the workloads that need it are skipped

	used       Usage
	bareServer cpuMeter // stands in for the broker, unless it is nil
}

// Recorder takes what a run has to report before it returns.
type Recorder interface {
	// Round takes the figures of one round.
	Round(Values)
	// Doubt takes a reason why the figures of this run may not repeat.
	Doubt(reason string)
}

func (e *Env) doubt(reason string) {
	if e.Recorder != nil {
		e.Recorder.Doubt(reason)
	}
}

// Settle writes everything that is dirty, and waits until the disk is as fast as it was at the start.
func (e *Env) Settle() error { return e.settleWith((*disk.Settler).Wait) }

// settleFully is Settle before a load whose p99 is measured.
func (e *Env) settleFully() error { return e.settleWith((*disk.Settler).WaitForStalls) }

func (e *Env) settleWith(wait func(*disk.Settler) (bool, error)) error {
	if err := target.Settle(e.Dir); err != nil || e.Settler == nil {
		return err
	}
	quiet, err := wait(e.Settler)
	if err == nil && !quiet {
		e.doubt("The disk had not settled")
	}
	return err
}

// AwaitDeletion waits until the files of this run's deleted topics are gone. A broker that is paused earlier would
// delete them during its next run.
func (e *Env) AwaitDeletion() {
	const limit = 15 * time.Second
	for start := time.Now(); time.Since(start) < limit; time.Sleep(busyPoll) {
		if !slices.ContainsFunc(e.brokers(), e.hasTopics) {
			return
		}
	}
	e.doubt("Deleted topics were still on the disk")
}

func (e *Env) hasTopics(b *target.Broker) bool {
	for _, dir := range b.LogDirs() {
		entries, _ := os.ReadDir(dir) // most brokers have no second directory
		if slices.ContainsFunc(entries, func(d os.DirEntry) bool { return strings.HasPrefix(d.Name(), e.topic()+"-") }) {
			return b.Running()
		}
	}
	return false
}

// sub returns a copy with a name, and so a topic, of its own.
func (e *Env) sub(name string) *Env {
	sub := *e
	sub.Name += "-" + name
	return &sub
}

// hasBaselines reports whether the broker is a gregor that syncs. No other is compared with the disk's durable writes.
func (e *Env) hasBaselines() bool { return !e.Kind.JVM() && !e.Unsynced }

// baseline is bareBaseline for a measurement of durable writes.
func (e *Env) baseline(measure func() error) error {
	if !e.hasBaselines() {
		return nil
	}
	return e.bareBaseline(measure)
}

// bareBaseline runs a measurement that needs no broker beside a gregor, with the broker paused and nothing dirty.
func (e *Env) bareBaseline(measure func() error) error {
	if e.Kind.JVM() || e.bareServer != nil {
		return nil
	}
	if err := errors.Join(e.Broker.Pause(), e.Settle()); err != nil {
		return err
	}
	return errors.Join(measure(), e.Broker.Resume())
}

// withTopic runs f with a fresh topic and deletes it afterwards.
func (e *Env) withTopic(name string, partitions int, f func(control *raw.Conn) (Values, error)) (Values, error) {
	c, err := raw.Dial(e.Broker.Addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := c.CreateTopic(name, partitions, nil); err != nil {
		return nil, err
	}
	v, err := f(c)
	if err != nil {
		return nil, err
	}
	return v, c.DeleteTopic(name)
}

// clientCounts returns the numbers of clients to measure. The summary shows only ten.
func (e *Env) clientCounts(all ...int) []int {
	if e.Brief {
		return []int{10}
	}
	return all
}

// topic names are different in every run, since deletion may take its time.
func (e *Env) topic() string { return "bench-" + e.Name }

func sequence(n int) []int32 {
	s := make([]int32, n)
	for i := range s {
		s[i] = int32(i)
	}
	return s
}

func perGB(cpu time.Duration, bytes int64) float64 { return cpu.Seconds() / (float64(bytes) / 1e9) }

func perSecond(n int64, wall time.Duration) float64 { return float64(n) / wall.Seconds() }

func milliseconds(d time.Duration) float64 { return float64(d) / 1e6 }
