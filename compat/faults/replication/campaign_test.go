package replication

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

type campaignFlags struct {
	seed     uint64
	duration time.Duration
	faults   string
	keep     bool
}

// flags is set once, before the tests run.
var flags campaignFlags

func TestMain(m *testing.M) {
	flag.Uint64Var(&flags.seed, "seed", 0, "the seed of the campaign; 0 picks one")
	flag.DurationVar(&flags.duration, "duration", 70*time.Second, "how long the campaign begins new faults")
	flag.StringVar(&flags.faults, "faults", "", "use only the faults whose name matches this regular expression")
	flag.BoolVar(&flags.keep, "keep", false, "keep the logs and directories of the brokers also after a success")
	m.Run()
}

// TestCampaign hurts three gregors with one or two faults at a time, on each store.
func TestCampaign(t *testing.T) {
	t.Run("quorum", func(t *testing.T) {
		t.Parallel()
		runCampaign(t, quorum{})
	})
	t.Run("zookeeper", func(t *testing.T) {
		t.Parallel()
		// A short session lets a killed broker return soon, and lets pauses and cuts outlast it.
		runCampaign(t, startZooKeeper(t, 3*time.Second))
	})
}

type campaign struct {
	*cluster
	*load
	random      *rand.Rand
	all, deck   []fault // deck has those that are left until all are shuffled again
	incarnation incarnation
	keys        keyHistory

	used       map[string]int
	recoveries []time.Duration
}

func runCampaign(t *testing.T, store metadataStore) {
	seed := flags.seed
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	cluster := startCluster(t, clusterConfig{software: gregor, store: store, disks: true, settings: []string{
		"replica.lag.time.max.ms=5000", "controlled.shutdown.retry.backoff.ms=500",
		"log.flush.offset.checkpoint.interval.ms=4000", "leader.imbalance.check.interval.seconds=7",
		// Whatever expires by age is checked often, so that a wrong clock gets its chance.
		"log.initial.task.delay.ms=500", "offsets.retention.check.interval.ms=1000",
		"producer.id.expiration.check.interval.ms=1000", "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"transaction.remove.expired.transaction.cleanup.interval.ms=1000",
	}})
	defer cluster.close()
	cluster.note("-seed %d -duration %v", seed, flags.duration)
	cluster.upgradeTransactions()
	c := &campaign{cluster: cluster, load: startLoad(cluster), random: rand.New(rand.NewPCG(seed, 0)), used: map[string]int{}}
	c.selectFaults()
	c.createIncarnation()
	c.createAgingTopics()
	before := c.highestUsage()

	var administrator crew
	administrator.run(func(ctx context.Context) { c.administer(ctx, rand.New(rand.NewPCG(seed, 1))) })
	defer administrator.stop()
	for began := time.Now(); time.Since(began) < flags.duration && !t.Failed(); {
		c.round()
	}
	administrator.stop()

	c.finish()
	c.awaitIncarnation()
	c.awaitHistoryOfKeys()
	c.awaitNoLeaks(before)
	c.report()
}

func (c *campaign) selectFaults() {
	pattern, err := regexp.Compile(flags.faults)
	must(c.t, err)
	c.all = slices.DeleteFunc(c.faults(), func(f fault) bool {
		return !pattern.MatchString(f.name) || f.needsDisks && !c.hasDisks()
	})
	if len(c.all) == 0 {
		c.t.Fatalf("-faults %q selects no fault that is possible here", flags.faults)
	}
}

// draw takes the next fault from the deck, so that every fault is used before any is repeated.
func (c *campaign) draw() fault {
	if len(c.deck) == 0 {
		c.deck = slices.Clone(c.all)
		c.random.Shuffle(len(c.deck), func(i, j int) { c.deck[i], c.deck[j] = c.deck[j], c.deck[i] })
	}
	f := c.deck[0]
	c.deck = c.deck[1:]
	return f
}

// plan chooses the faults of a round and how long they last. That is mostly around the time in which brokers notice a
// failure or lose their session, and now and then much longer.
func (c *campaign) plan() (faults []fault, length time.Duration) {
	faults = []fault{c.draw()}
	partner := slices.IndexFunc(c.deck, func(f fault) bool { return !f.alone })
	if c.random.IntN(3) > 0 && !faults[0].alone && partner >= 0 {
		faults = append(faults, c.deck[partner])
		c.deck = slices.Delete(c.deck, partner, partner+1)
	}
	longest := 5 * time.Second
	if c.random.IntN(20) == 0 {
		longest = max(longest, min(flags.duration/30, time.Minute))
	}
	return faults, time.Duration(c.random.Float64() * float64(longest)).Round(100 * time.Millisecond)
}

// round applies one or two faults, ends them, and usually waits for the recovery.
func (c *campaign) round() {
	faults, length := c.plan()
	victims, startOrder := c.shuffled(), c.shuffled()
	probe, hurry, aim := c.random.IntN(2) == 0, c.random.IntN(4) == 0, c.random.IntN(2) == 0
	if probe = probe && len(faults) == 1 && faults[0].tolerated; probe || faults[0].alone {
		c.awaitRecovery()
	}
	if aim {
		c.putLeaderFirst(victims)
	}

	var ends []func()
	for i, f := range faults {
		victim := victims[i]
		if c.used[f.name]++; f.everywhere {
			c.note("%s", f.name)
		} else {
			c.note("%s: %v", f.name, victim)
		}
		if end := f.begin(victim); end != nil {
			ends = append(ends, end)
		}
		if probe {
			c.note("  acks=all gets through after %v", c.awaitProgress("all-1 to "+plainTopic))
		}
		time.Sleep(length / time.Duration(len(faults)))
	}
	must(c.t, c.crashed())
	inOrder(ends...)()
	ended := time.Now()
	c.start(gregor, startOrder)
	for _, f := range faults {
		if f.afterwards != nil {
			f.afterwards()
		}
	}
	if hurry && !faults[0].alone {
		c.note("  ended after %v; the next fault does not wait for the recovery", length)
		return
	}
	c.awaitRecovery()
	c.recoveries = append(c.recoveries, time.Since(ended).Round(10*time.Millisecond))
	c.note("  ended after %v; recovered in %v", length, c.recoveries[len(c.recoveries)-1])
}

func (c *campaign) shuffled() []*node {
	nodes := slices.Clone(c.nodes)
	c.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// putLeaderFirst makes the leader of the store the first victim, if there is one at the moment.
func (c *campaign) putLeaderFirst(victims []*node) {
	ctx, cancel := context.WithTimeout(c.t.Context(), requestTimeout)
	defer cancel()
	if i := slices.Index(victims, c.store.leader(ctx, c.cluster)); i >= 0 {
		victims[0], victims[i] = victims[i], victims[0]
		c.note("%v leads the quorum", victims[0])
	}
}

// highestUsage returns the most goroutines and sockets that any broker has.
func (c *campaign) highestUsage() (highest usage) {
	for _, n := range c.nodes {
		u, err := n.usage()
		must(c.t, err)
		highest.goroutines, highest.sockets = max(highest.goroutines, u.goroutines), max(highest.sockets, u.sockets)
	}
	return highest
}

// awaitNoLeaks waits until no idle broker uses more than the busiest did under load before the first fault.
func (c *campaign) awaitNoLeaks(before usage) {
	c.t.Helper()
	for _, n := range c.nodes {
		var u usage
		c.await(fmt.Sprint(n, " to release what it no longer needs"), func(ctx context.Context) (err error) {
			if u, err = n.usage(); err != nil {
				return err
			}
			if u.goroutines > before.goroutines || u.sockets > before.sockets || len(u.deleted) > 0 {
				return fmt.Errorf("it has %+v, and had at most %+v under load", u, before)
			}
			return c.leftoverDirectory(ctx, n)
		})
		c.note("%v has %d goroutines, %d sockets and %d MB of memory; under load at the start at most %d and %d",
			n, u.goroutines, u.sockets, n.gregor.RSS(c.t)>>20, before.goroutines, before.sockets)
	}
}

// leftoverDirectory finds a directory that is not a replica of the broker, its part of the quorum, or a damaged one
// kept for the operator.
func (c *campaign) leftoverDirectory(ctx context.Context, n *node) error {
	s, err := c.describe(ctx, n)
	if err != nil {
		return err
	}
	expected := map[string]bool{quorumDirectory: true}
	for name, p := range s.partitions {
		// A backup brings back replicas that have moved away since, and no controller knows of them.
		expected[name.String()] = slices.Contains(p.Replicas, n.id) || n.backup != ""
	}
	entries, err := os.ReadDir(n.dir)
	for _, entry := range entries {
		setAside := strings.HasSuffix(entry.Name(), "-stray") ||
			n.backup != "" && strings.HasPrefix(entry.Name(), quorumDirectory+".old") // a backup has an outdated raft log
		if entry.IsDir() && !expected[entry.Name()] && !setAside {
			return fmt.Errorf("it has the directory %s", entry.Name())
		}
	}
	return err
}

func (c *campaign) report() {
	var used []string
	for _, name := range slices.Sorted(maps.Keys(c.used)) {
		used = append(used, fmt.Sprint(name, ": ", c.used[name]))
	}
	c.note("faults: %s", strings.Join(used, "; "))
	if slices.Sort(c.recoveries); len(c.recoveries) > 0 {
		c.note("from the end of a fault until all replicas are in sync and all clients work: median %v, longest %v",
			c.recoveries[len(c.recoveries)/2], slices.Max(c.recoveries))
	}
}
