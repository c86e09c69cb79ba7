package kubernetes

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	topic         = "orders"
	adminPassword = "password-of-admin"
	service       = "gregor." + namespace + ".svc.cluster.local"
	adminFile     = `security.protocol=SASL_SSL
ssl.truststore.location=/etc/gregor/tls
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="` + adminPassword + `";`
)

func (c *controlPlane) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address)
	secured := tls.Client(conn, c.ca.trust(host))
	return secured, secured.HandshakeContext(ctx)
}

// connection returns the options of a client that begins at address.
func (c *controlPlane) connection(address string, secured bool) []kgo.Opt {
	if !secured {
		return []kgo.Opt{kgo.SeedBrokers(address), kgo.Dialer(c.dial)}
	}
	login := scram.Auth{User: "admin", Pass: adminPassword}.AsSha512Mechanism()
	return []kgo.Opt{kgo.SeedBrokers(address), kgo.Dialer(c.dialTLS), kgo.SASL(login)}
}

type position struct {
	partition int32
	offset    int64
}

// load writes numbered records of 1,000 bytes with acks=all, and remembers where each was acknowledged.
type load struct {
	cluster *controlPlane
	client  *kgo.Client
	stop    func()

	mu           sync.Mutex
	sent         int
	acknowledged map[position]int
}

func value(n int) string { return fmt.Sprintf("%01000d", n) }

// startLoad writes some records at once, and then 50 in a second.
func (c *controlPlane) startLoad(connection []kgo.Opt, first int) *load {
	client, err := kgo.NewClient(append(connection, kgo.DefaultProduceTopic(topic), kgo.MetadataMinAge(time.Second),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.UnknownTopicRetries(-1))...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	l := &load{cluster: c, client: client, acknowledged: map[position]int{}}
	for range first {
		l.send()
	}
	l.awaitProgress()
	ctx, cancel := context.WithCancel(c.t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for ticks := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-ticks {
			l.send()
		}
	})
	l.stop = func() { cancel(); sending.Wait() }
	c.t.Cleanup(l.stop)
	return l
}

func (l *load) send() {
	l.mu.Lock()
	n := l.sent
	l.sent++
	l.mu.Unlock()
	l.client.Produce(l.cluster.t.Context(), kgo.StringRecord(value(n)), func(r *kgo.Record, err error) {
		if l.cluster.report(err); err == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.acknowledged[position{r.Partition, r.Offset}] = n
		}
	})
}

// awaitProgress waits until as many records are acknowledged as have been sent by now.
func (l *load) awaitProgress() {
	l.mu.Lock()
	sent := l.sent
	l.mu.Unlock()
	await(l.cluster.t, "acknowledgements", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.acknowledged) < sent {
			return fmt.Errorf("%d offsets for %d records", len(l.acknowledged), sent)
		}
		return nil
	})
}

// verify requires every record that has been acknowledged so far at its offset, and no record twice.
func (l *load) verify(connection []kgo.Opt) {
	t := l.cluster.t
	t.Helper()
	l.awaitProgress()
	l.mu.Lock()
	missing := maps.Clone(l.acknowledged)
	l.mu.Unlock()
	reader, err := kgo.NewClient(append(connection, kgo.ConsumeTopics(topic), kgo.MetadataMinAge(time.Second))...)
	must(t, err)
	defer reader.Close()
	seen := map[string]bool{}
	await(t, fmt.Sprintf("reading %d acknowledged records", len(missing)), func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		fetches := reader.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			at := position{r.Partition, r.Offset}
			if n, acknowledged := missing[at]; seen[string(r.Value)] || acknowledged && string(r.Value) != value(n) {
				t.Fatalf("the record at %v has changed or is a duplicate", at)
			}
			seen[string(r.Value)] = true
			delete(missing, at)
		}
		if len(missing) > 0 {
			return errors.Join(fmt.Errorf("%d are missing", len(missing)), fetches.Err())
		}
		return nil
	})
}
