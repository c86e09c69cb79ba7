package replication

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// probeTopic has a partition for each broker, so that every victim leads one and follows others.
const probeTopic = "probe"

// gap is a time in which a partition acknowledged nothing to a producer that kept writing.
type gap struct {
	partition partition
	from      time.Time
	length    time.Duration
	evidence  string // what the brokers said when it neared writeLimit
}

func (g gap) String() string {
	return fmt.Sprintf("%v for %v from %s%s",
		g.partition, g.length.Round(10*time.Millisecond), g.from.Format("15:04:05.000"), g.evidence)
}

// probe is a producer that writes one record at a time to each partition, and keeps the longest gap.
type probe struct {
	crew
	client *kgo.Client

	mu       sync.Mutex
	sent     map[partition]time.Time // when the latest acknowledged record was sent
	acked    map[partition]time.Time
	lastErr  error
	longest  gap
	evidence map[partition]string // for the gaps that have not ended
}

// startProbe takes over the client. The name must be new, because the records are checked for their order.
func startProbe(c *cluster, name string, client *kgo.Client, partitions []partition) *probe {
	const interval = 50 * time.Millisecond
	p := &probe{client: client, sent: map[partition]time.Time{}, acked: map[partition]time.Time{},
		evidence: map[partition]string{}}
	for _, to := range partitions {
		p.sent[to], p.acked[to] = time.Time{}, time.Now()
	}
	for _, to := range partitions {
		p.run(func(ctx context.Context) {
			for number := 0; sleep(ctx, interval); number++ {
				r := &kgo.Record{Topic: to.topic, Partition: to.number, Key: []byte(probeTopic), Value: value(name, number)}
				sent := time.Now()
				late := time.AfterFunc(writeLimit-time.Second, func() { p.keepEvidence(to, c.opinions(ctx, to)) })
				err := client.ProduceSync(context.Background(), r).FirstErr()
				late.Stop()
				p.observe(to, sent, time.Now(), err)
			}
		})
	}
	return p
}

func (p *probe) stop() {
	p.cancel()
	p.client.Close() // fails the records that are in flight
	p.crew.stop()
}

func (p *probe) observe(to partition, sent, now time.Time, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.lastErr = err
		return
	}
	if length := now.Sub(p.acked[to]); length > p.longest.length {
		p.longest = gap{to, p.acked[to], length, p.evidence[to]}
	}
	p.sent[to], p.acked[to] = sent, now
	delete(p.evidence, to)
}

func (p *probe) keepEvidence(to partition, evidence string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.evidence[to] = evidence
}

// reset forgets the gaps so far, and counts those that have begun from now.
func (p *probe) reset(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.longest = gap{}
	clear(p.evidence)
	for to := range p.acked {
		p.acked[to] = now
	}
}

// wroteSince fails until every partition has acknowledged a record that was sent after the given time.
func (p *probe) wroteSince(since time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for to, sent := range p.sent {
		if sent.Before(since) {
			open := gap{to, p.acked[to], time.Since(p.acked[to]), p.evidence[to]}
			return errors.Join(fmt.Errorf("no write to %v", open), p.lastErr)
		}
	}
	return nil
}

func (p *probe) longestGap() gap {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.longest
}

// opinions returns a line for each broker with what it says about a partition.
func (c *cluster) opinions(ctx context.Context, name partition) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	nodes, now := c.members(), time.Now().Format("15:04:05.000")
	lines := make([]string, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() {
			s, err := c.describe(ctx, n)
			if lines[i] = fmt.Sprint("\n\t", now, " ", err); err == nil {
				p := s.partitions[name]
				lines[i] = fmt.Sprintf("\n\t%s %v: %v has leader %d, epoch %d, replicas %v, ISR %v; controller %d, %d brokers",
					now, n, name, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, s.controller, s.brokers)
			}
		})
	}
	asking.Wait()
	return strings.Join(lines, "")
}
