package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/long"
)

const (
	// writeLimit is how long a partition may take no writes after a single fault. Only the long campaign asserts it.
	writeLimit = 10 * time.Second
	// giveUp is when the long campaign ends a fault although writes have not resumed. It goes on, and fails at its end.
	giveUp = 40 * time.Second
	// shortestWatched lets the brokers notice a fault.
	shortestWatched = 3 * time.Second
	// probeTimeout is short, because franz-go may ask a silent broker for metadata several times in a row.
	probeTimeout = time.Second
)

// outage is what one fault did to the probes of a watch.
type outage struct {
	longest  [2]time.Duration // the longest gap of each probe, or 0 if it did not run
	failures []string
}

// watch checks that every partition with three replicas takes writes during or after a single fault, while the
// administrator does nothing.
type watch struct {
	*campaign
	fault fault
	// The first has short timeouts, and so shows when the cluster takes writes. The second, if there is one, has the
	// defaults of franz-go. It waits 20 seconds for a silent broker, which no cluster can change.
	probes []*probe
	stop   func()
}

// lacksOutage reports whether the long campaign has yet to watch a fault.
func (c *campaign) lacksOutage(f fault) bool { return long.Enabled() && len(c.outages[f.name]) == 0 }

// startWatch returns when the cluster is healthy and at rest, and the probes write.
func (c *campaign) startWatch(f fault) *watch {
	c.t.Helper()
	c.administering.Lock()
	c.awaitRecovery()
	c.spreadProbeTopic()
	partitions := partitionsOf(plainTopic, compactedTopic)
	for number := range c.nodes {
		partitions = append(partitions, partition{probeTopic, int32(number)})
	}
	clients := []*kgo.Client{
		c.newClient(kgo.ProducerLinger(0), kgo.ProduceRequestTimeout(probeTimeout), kgo.RequestTimeoutOverhead(probeTimeout)),
	}
	if f.answers && long.Enabled() {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.seeds()...), kgo.Dialer(c.dial),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		must(c.t, err)
		clients = append(clients, client)
	}
	c.watches++
	w := &watch{campaign: c, fault: f}
	for i, client := range clients {
		w.probes = append(w.probes, startProbe(c.cluster, fmt.Sprintf("probe-%d-%d", c.watches, i), client, partitions))
	}
	w.stop = sync.OnceFunc(func() {
		for _, p := range w.probes {
			p.stop()
		}
		c.administering.Unlock()
	})
	c.t.Cleanup(w.stop)
	w.awaitWrites("before", patience)
	w.reset()
	return w
}

// spreadProbeTopic makes each broker the leader of one partition, and waits for the end of all reassignments.
func (c *campaign) spreadProbeTopic() {
	c.t.Helper()
	var plan kadm.AlterPartitionAssignmentsReq
	for number := range c.nodes {
		plan.Assign(probeTopic, int32(number), c.rotated(number)[:replicationFactor])
	}
	c.await("the start of the reassignment", func(ctx context.Context) error { return c.reassign(ctx, plan) })
	c.await("the end of all reassignments", func(ctx context.Context) error {
		req := kmsg.NewPtrListPartitionReassignmentsRequest()
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		if len(resp.Topics) > 0 {
			return fmt.Errorf("these are in progress: %+v", resp.Topics)
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	c.awaitAssignment(plan)
	c.awaitPreferredLeaders()
}

func (w *watch) reset() {
	for _, p := range w.probes {
		p.reset(time.Now())
	}
}

// awaitWrites waits until the probes have written to every partition, and reports whether they have. It fails the test
// instead if the limit is patience.
func (w *watch) awaitWrites(when string, limit time.Duration) (wrote bool) {
	w.t.Helper()
	since := time.Now()
	w.await(fmt.Sprintf("writes %s the fault %q", when, w.fault.name), func(context.Context) (err error) {
		must(w.t, w.verdict())
		for _, p := range w.probes {
			err = errors.Join(err, p.wroteSince(since))
		}
		if wrote = err == nil; limit < patience && time.Since(since) > limit {
			return nil
		}
		return err
	})
	return wrote
}

// beforeEnd keeps a fault that the cluster must tolerate in effect until writes get through.
func (w *watch) beforeEnd() {
	w.t.Helper()
	switch {
	case !w.fault.tolerated:
	case !long.Enabled():
		w.awaitWrites("during", patience)
		w.awaitProgress("all-1 to " + plainTopic)
	case w.awaitWrites("during", giveUp):
		w.awaitProgress("all-1 to " + plainTopic)
		w.awaitProgress(transactionalID) // needs both kinds of coordinator
	default:
		w.note("  no writes %v later; the fault is ended", giveUp)
	}
}

// finish records the outage, once the fault has ended and all brokers run. That of a fault which need not be tolerated
// counts from now.
func (w *watch) finish() {
	w.t.Helper()
	if !w.fault.tolerated {
		w.reset()
	}
	w.awaitWrites("after", patience)
	w.stop()
	var o outage
	for i, p := range w.probes {
		longest := p.longestGap()
		o.longest[i] = longest.length
		text := fmt.Sprintf("%s could not write to %v", []string{"the eager producer", "the default producer"}[i], longest)
		if long.Enabled() && longest.length > writeLimit {
			o.failures = append(o.failures, text)
			text = "TOO LONG: " + text
		}
		w.note("  %s", text)
	}
	w.outages[w.fault.name] = append(w.outages[w.fault.name], o)
}

// reportOutages prints a row for each kind of fault, and fails the test for each outage above the limit.
func (c *campaign) reportOutages() {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tCOUNTED FROM ITS\tTIMES\tMEDIAN\tLONGEST\tDEFAULT PRODUCER: MEDIAN\tLONGEST")
	for _, name := range slices.Sorted(maps.Keys(c.outages)) {
		var eager, standard []time.Duration
		for _, o := range c.outages[name] {
			eager, standard = append(eager, o.longest[0]), append(standard, o.longest[1])
			for _, failure := range o.failures {
				c.t.Errorf("after the fault %q the limit is %v, but %s", name, writeLimit, failure)
			}
		}
		from := "end"
		if slices.ContainsFunc(c.all, func(f fault) bool { return f.name == name && f.tolerated }) {
			from = "start"
		}
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\n", name, from, len(eager), medianAndLongest(eager), medianAndLongest(standard))
	}
	must(c.t, table.Flush())
	c.note("the longest time in which a partition took no writes:\n%s", &out)
}

func medianAndLongest(times []time.Duration) string {
	if slices.Sort(times); slices.Max(times) == 0 {
		return "-\t-"
	}
	return fmt.Sprintf("%.1f s\t%.1f s", times[len(times)/2].Seconds(), slices.Max(times).Seconds())
}
