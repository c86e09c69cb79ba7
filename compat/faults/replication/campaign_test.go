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
	"sync"
	"testing"
	"time"

	"gregor/compat/internal/long"
	"gregor/compat/internal/nameserver"
)

type campaignFlags struct {
	seed     uint64
	duration time.Duration
	faults   string
	tiered   string
	nodes    int
	keep     bool
}

// flags is set once, before the tests run.
var flags campaignFlags

func TestMain(m *testing.M) {
	flag.Uint64Var(&flags.seed, "seed", 0, "the seed of the campaign; 0 picks one for a long campaign, and is 1 otherwise")
	flag.DurationVar(&flags.duration, "duration", 70*time.Second, "how long the campaign begins new faults")
	flag.StringVar(&flags.faults, "faults", "", "use only the faults whose name matches this regular expression")
	flag.StringVar(&flags.tiered, "tiered", "quorum", "the campaign that has tiered topics: quorum, zookeeper or none")
	flag.IntVar(&flags.nodes, "nodes", 3, "the number of brokers in the campaign, 3 or 5")
	flag.BoolVar(&flags.keep, "keep", false, "keep the logs and directories of the brokers also after a success")
	m.Run()
}

// TestCampaign hurts a cluster with one or two faults at a time, on each store. The long campaign has more faults, and
// also limits the time without writes.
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

	administering sync.Mutex // held by the administrator during a task, and by a watch to keep it away
	watches       int
	outages       map[string][]outage // by fault
}

func runCampaign(t *testing.T, store metadataStore) {
	seed := flags.seed
	if seed == 0 && long.Enabled() {
		seed = rand.Uint64N(1e9)
	}
	seed = max(seed, 1) // a change is always tested with the same faults, so that a failure is its own
	if flags.nodes != 3 && flags.nodes != 5 {
		t.Fatalf("-nodes %d: the campaign needs every node to be a voter; use 3 or 5", flags.nodes)
	}
	config := clusterConfig{software: gregor, store: store, disks: true, size: flags.nodes, settings: []string{
		"controlled.shutdown.retry.backoff.ms=500",
		"log.flush.offset.checkpoint.interval.ms=4000", "leader.imbalance.check.interval.seconds=7",
		// Whatever expires by age is checked often, so that a wrong clock gets its chance.
		"log.initial.task.delay.ms=500", "offsets.retention.check.interval.ms=1000", "offsets.retention.minutes=10080",
		"producer.id.expiration.check.interval.ms=1000", "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"transaction.remove.expired.transaction.cleanup.interval.ms=1000",
	}}
	config.options, config.checksResponses = asInProduction(), true
	if long.Enabled() {
		config.settings = append(config.settings, "gregor.auto.replace.after.ms=15000",
			"gregor.scrub.interval.ms=15000", "gregor.scrub.bytes.per.second=16777216")
		var err error
		if config.names, err = nameserver.Start(t); err != nil {
			t.Logf("no faults of DNS: %v", err)
		}
	} else {
		// The long campaign keeps the default lag, because a short one would hide a fault that nothing else notices.
		config.settings = append(config.settings, "replica.lag.time.max.ms=5000", "gregor.scrub.interval.ms=2000")
	}
	if strings.HasSuffix(t.Name(), "/"+flags.tiered) {
		must(t, config.newBucket(t.TempDir()))
	}
	cluster := startCluster(t, config)
	defer cluster.close()
	defer cluster.checkResponses()
	cluster.note("-seed %d -duration %v -nodes %d", seed, flags.duration, flags.nodes)
	cluster.upgradeTransactions()
	c := &campaign{cluster: cluster, load: startLoad(cluster, pace()), random: rand.New(rand.NewPCG(seed, 0)),
		used: map[string]int{}, outages: map[string][]outage{}}
	defer c.report()
	c.selectFaults()
	c.createIncarnation()
	c.createAgingTopics()
	c.create(topic{name: probeTopic, replicas: replicationFactor, count: len(c.nodes)})
	readers := c.startReaders(seed, 3*pace())
	defer readers.Stop()
	before := c.highestUsage()

	var administrator crew
	administrator.run(func(ctx context.Context) { c.administer(ctx, rand.New(rand.NewPCG(seed, 1)), &c.administering) })
	defer administrator.stop()
	for began := time.Now(); time.Since(began) < flags.duration && !t.Failed(); {
		c.round()
	}
	administrator.stop()
	readers.Stop()

	c.finish()
	c.awaitIncarnation()
	c.awaitHistoryOfKeys()
	c.awaitNoLeaks(before)
}

func (c *campaign) selectFaults() {
	pattern, err := regexp.Compile(flags.faults)
	must(c.t, err)
	c.all = slices.DeleteFunc(c.faults(), func(f fault) bool {
		return !pattern.MatchString(f.name) || f.needsDisks && !c.hasDisks() || f.long && !long.Enabled()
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
	if c.random.IntN(3) > 0 && !faults[0].alone && partner >= 0 && !c.lacksOutage(faults[0]) {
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
	first, victims := faults[0], c.shuffled()
	watched, hurry, aim := c.random.IntN(2) == 0, c.random.IntN(4) == 0, c.random.IntN(2) == 0
	watched = len(faults) == 1 && (watched && (first.tolerated || long.Enabled()) || first.unattended || c.lacksOutage(first))
	var w *watch
	if watched {
		w = c.startWatch(first)
		defer w.stop()
		if long.Enabled() {
			length = max(length, first.shortest, shortestWatched)
		}
	} else if first.alone {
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
		if f.separates && f.everywhere {
			c.responses.Separate(c.ids()...)
		} else if f.separates {
			c.responses.Separate(victim.id)
		}
		if end := f.begin(victim); end != nil {
			ends = append(ends, end)
		}
		time.Sleep(length / time.Duration(len(faults)))
	}
	must(c.t, c.crashed())
	if watched {
		w.beforeEnd()
	}
	inOrder(ends...)()
	ended := time.Now()
	c.start(gregor, c.shuffled())
	for _, f := range faults {
		if f.afterwards != nil {
			f.afterwards()
		}
	}
	if watched {
		w.finish()
	}
	if hurry && !first.alone {
		c.note("  ended after %v; the next fault does not wait for the recovery", length)
		return
	}
	c.awaitRecovery()
	c.rejoin()
	c.recoveries = append(c.recoveries, time.Since(ended).Round(10*time.Millisecond))
	c.note("  ended after %v; recovered in %v", length, c.recoveries[len(c.recoveries)-1])
}

func (c *campaign) shuffled() []*node { return c.shuffle(slices.Clone(c.nodes)) }

func (c *campaign) shuffle(nodes []*node) []*node {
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

// awaitNoLeaks waits until no idle broker uses much more than the busiest did under load before the first fault.
func (c *campaign) awaitNoLeaks(before usage) {
	c.t.Helper()
	// Each part of a broker keeps its connection to a peer once it has needed one, and some need none before a fault.
	// A broker may also share partitions with more brokers by now.
	before.goroutines, before.sockets = before.goroutines*3/2, before.sockets*3/2
	for _, n := range c.nodes {
		var u usage
		c.await(fmt.Sprint(n, " to release what it no longer needs"), func(ctx context.Context) (err error) {
			if u, err = n.usage(); err != nil {
				return err
			}
			if u.goroutines > before.goroutines || u.sockets > before.sockets || len(u.deleted) > 0 {
				return fmt.Errorf("it has %+v, and may have %+v", u, before)
			}
			return c.leftoverDirectory(ctx, n)
		})
		c.note("%v has %d goroutines, %d sockets and %d MB of memory; it may have %d and %d",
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
	const manifestSeal = ".gregor-0.00000000000000000000000000000000-delete"
	expected := map[string]bool{quorumDirectory: true, manifestSeal: true}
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
	if long.Enabled() {
		c.reportOutages()
	}
}
