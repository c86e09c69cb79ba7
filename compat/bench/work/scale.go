package work

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const scaleNodes = 9

// scaleWorkloads measure nine gregors at two sizes, which shows what grows with the number of partitions.
func scaleWorkloads() (all []Workload) {
	for _, partitions := range []int{3000, 30_000} {
		name := fmt.Sprint("nine-nodes-", partitions)
		run := onNewCluster(func(e *Env) (Values, error) {
			s := &scale{Env: e, name: name, topics: topicNames(name, partitions/partitionsPerTopic), values: Values{}}
			return s.values, s.run()
		})
		all = append(all, Workload{Name: name, Stage: Start, Alone: true, Run: func(e *Env) (Values, error) {
			e.ClusterConfig.Size, e.ClusterConfig.DefaultRetentionCheck = scaleNodes, true
			return run(e)
		}})
	}
	return all
}

// scale is one run on nine nodes.
type scale struct {
	*Env
	name   string
	topics []string
	values Values
}

func (s *scale) run() error {
	for _, step := range []func() error{
		s.Cluster.Heal, s.create, s.idle, s.sizes, s.ack, s.countEpochs, s.killNode, s.killController, s.killAll,
	} {
		if err := step(); err != nil {
			return errors.Join(err, s.keepLogs())
		}
	}
	return nil
}

// keepLogs moves the logs of the brokers out of their directories, which are deleted, and says where they are.
func (s *scale) keepLogs() error {
	dir, err := os.MkdirTemp(filepath.Dir(s.Dir), s.name+"-logs-")
	if err != nil {
		return err
	}
	var ended []int
	for i, b := range s.Cluster.Brokers {
		err = errors.Join(err, os.Rename(filepath.Join(b.Dir, "out"), filepath.Join(dir, fmt.Sprintf("broker-%d.log", i+1))))
		if !b.Running() {
			ended = append(ended, i+1)
		}
	}
	return errors.Join(fmt.Errorf("the logs are kept in %s; brokers that do not run: %v", dir, ended), err)
}

// set prints a figure at once, because a run is long and a later step may fail.
func (s *scale) set(figure string, value float64) {
	s.values[s.name+"/"+figure] = value
	fmt.Fprintf(os.Stderr, "  %s %s=%.5g\n", s.name, figure, value)
}

// since runs a step and records the time from began to its end.
func (s *scale) since(began time.Time, figure string, step func() error) error {
	if err := step(); err != nil {
		return fmt.Errorf("%s: %w", figure, err)
	}
	s.set(figure, milliseconds(time.Since(began)))
	return nil
}

func (s *scale) write() error { return s.sweep(s.topics, partitionsPerTopic) }

// spread places partitions as Kafka does, so that every node shares some with every other.
func spread(topic, partition int) []int32 {
	n := topic*partitionsPerTopic + partition
	first, shift := n%scaleNodes, n/scaleNodes
	follower := func(i int) int32 { return int32((first+1+(shift+i)%(scaleNodes-1))%scaleNodes + 1) }
	return []int32{int32(first + 1), follower(0), follower(1)}
}

func (s *scale) create() error {
	began := time.Now()
	if err := s.createMany(s.topics, spread); err != nil {
		return err
	}
	if err := s.since(began, "create", s.write); err != nil {
		return err
	}
	if err := s.heal(); err != nil {
		return err
	}
	return s.since(time.Now(), "write", s.write)
}

func (s *scale) idle() error {
	idle := Values{}
	err := s.idleCluster("", idle)
	for _, key := range slices.Sorted(maps.Keys(idle)) {
		s.set(strings.TrimPrefix(key, "/"), idle[key])
	}
	return err
}

func (s *scale) sizes() error {
	var files, stored []float64
	for _, b := range s.Cluster.Brokers {
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", b.PID()))
		if err != nil {
			return err
		}
		files = append(files, float64(len(open)))
		stored = append(stored, float64(sizeOfFiles(filepath.Join(b.Dir, "data", "gregor-quorum")))/1e6)
	}
	s.set("files", slices.Max(files))
	s.set("files-lowest", slices.Min(files))
	if s.Cluster.Keeper == nil {
		s.set("metadata-stored", slices.Max(stored))
	}
	resp, err := s.metadata()
	if err == nil {
		s.set("metadata-response", float64(len(resp.AppendTo(nil)))/1e6)
	}
	return err
}

// sizeOfFiles leaves out the files that disappear meanwhile, as old snapshots do.
func sizeOfFiles(dir string) (size int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error { // the function returns no error
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return nil
	})
	return size
}

func (s *scale) ack() error {
	s.Broker = s.Cluster.Brokers[0]
	v, err := replicationAck("replication-ack", ackRate).Run(s.Env)
	if err == nil {
		s.set("ack-p50", v["replication-ack/p50"])
		s.set("ack-p99", v["replication-ack/p99"])
	}
	return err
}

// countEpochs shows whether the load alone was taken for a failure.
func (s *scale) countEpochs() error {
	resp, err := s.metadata()
	if err != nil {
		return err
	}
	epochs := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			epochs += int(p.LeaderEpoch)
		}
	}
	s.set("epochs", float64(epochs))
	return nil
}

// killNode kills a node that is neither the controller nor the leader of the quorum.
func (s *scale) killNode() error {
	controller, err := s.Cluster.Controller()
	leader := controller
	if err == nil && s.Cluster.Keeper == nil {
		err = s.Cluster.Broker(controller).Do(func(c *raw.Conn) (err error) {
			leader, err = c.QuorumLeader()
			return err
		})
	}
	if err != nil {
		return err
	}
	victim := int32(scaleNodes)
	for victim == controller || victim == leader {
		victim--
	}
	return s.killOne("node", s.Cluster.Broker(victim))
}

func (s *scale) killController() error {
	controller, err := s.Cluster.Controller()
	if err != nil {
		return err
	}
	return s.killOne("controller", s.Cluster.Broker(controller))
}

func (s *scale) killOne(role string, b *target.Broker) error {
	began := time.Now()
	b.Kill()
	if err := s.resume(began, role); err != nil {
		return err
	}
	began, err := b.Exec()
	if err != nil {
		return err
	}
	return s.since(began, role+"-return", s.heal)
}

func (s *scale) killAll() error {
	for _, b := range s.Cluster.Brokers {
		if err := b.Pause(); err != nil { // so that none sees another die
			return err
		}
	}
	for _, b := range s.Cluster.Brokers {
		b.Kill()
	}
	began := time.Now()
	for _, b := range s.Cluster.Brokers {
		if _, err := b.Exec(); err != nil {
			return err
		}
	}
	if err := s.resume(began, "all"); err != nil {
		return err
	}
	return s.since(began, "all-return", s.heal)
}

// resume times how long it takes until every partition has a running leader, and until each has taken a write.
func (s *scale) resume(began time.Time, role string) error {
	led := func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader > 0 && s.Cluster.Broker(p.Leader).Running()
	}
	if err := s.since(began, role+"-leaders", func() error { return s.awaitPartitions(led) }); err != nil {
		return err
	}
	return s.since(began, role+"-writes", s.write)
}

// heal is Cluster.Heal for a cluster whose metadata is too large to be asked for without a pause.
func (s *scale) heal() error {
	inSync := func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) == len(p.Replicas) }
	if err := s.awaitPartitions(inSync); err != nil {
		return err
	}
	return s.Cluster.Heal()
}

// awaitPartitions waits until ok holds for all partitions. It pauses, so that asking does not keep a broker busy.
func (s *scale) awaitPartitions(ok func(kmsg.MetadataResponseTopicPartition) bool) error {
	for began := time.Now(); ; {
		asked, left := time.Now(), len(s.topics)*partitionsPerTopic
		resp, err := s.metadata()
		for i := 0; resp != nil && i < len(resp.Topics); i++ {
			for _, p := range resp.Topics[i].Partitions {
				if ok(p) {
					left--
				} else if err == nil {
					err = fmt.Errorf("%s-%d has leader %d and ISR %v", *resp.Topics[i].Topic, p.Partition, p.Leader, p.ISR)
				}
			}
		}
		if left == 0 {
			return nil
		}
		if time.Since(began) > sweepLimit {
			return errors.Join(fmt.Errorf("%d partitions have not recovered after %v", left, sweepLimit), err)
		}
		time.Sleep(min(max(4*time.Since(asked), 10*time.Millisecond), 500*time.Millisecond))
	}
}

// metadata asks the first running broker about the topics.
func (s *scale) metadata() (resp *kmsg.MetadataResponse, err error) {
	i := slices.IndexFunc(s.Cluster.Brokers, (*target.Broker).Running)
	if i < 0 {
		return nil, errors.New("no broker runs")
	}
	err = s.Cluster.Brokers[i].Do(func(c *raw.Conn) (err error) {
		resp, err = c.Metadata(s.topics...)
		return err
	})
	return resp, err
}
