package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
)

// The phases of a rotation. A node is killed after the first, and another is restarted after the second.
const (
	introduce = iota
	switchOver
	retire
	verify // that the old secret is refused
)

// rotation has the steps of the manual for one kind of secret, by phase.
type rotation [verify + 1]func()

// TestRotation changes all secrets at once. The long run also changes each by itself, and limits the pauses.
func TestRotation(t *testing.T) {
	var all []func(*rotating) rotation
	for _, kind := range []struct {
		name  string
		setUp func(*rotating) rotation
	}{ // those with gregor config reload come first, so that the others depend on the watcher
		{"authority", rotateAuthority},
		{"passwords of init", rotatePasswords},
		{"certificates", rotateCertificates},
		{"key store and its password", rotateKeyStore},
		{"JAAS file", rotateJAASFile},
		{"keytab", rotateKeytab},
		{"revocation list", rotateRevocationList},
		{"keys of the bucket", rotateBucketKeys},
	} {
		all = append(all, kind.setUp)
		if long.Enabled() {
			t.Run(kind.name, func(t *testing.T) { rotate(t, kind.setUp) })
		}
	}
	if long.Enabled() { // it changes the same password as rotatePasswords
		t.Run("password in a Secret", func(t *testing.T) { rotate(t, rotateProvidedPassword) })
	} else {
		t.Parallel()
	}
	t.Run("all", func(t *testing.T) { rotate(t, all...) })
}

func rotate(t *testing.T, kinds ...func(*rotating) rotation) {
	c := newRotating(t)
	var rotations []rotation
	for _, setUp := range kinds {
		rotations = append(rotations, setUp(c))
	}
	c.start(0, 1, 2)
	load := c.startLoad()
	run := func(phase int) {
		for _, r := range rotations {
			if r[phase] != nil {
				r[phase]()
			}
		}
	}
	run(introduce)
	c.nodes[0].Kill(t)
	load.awaitProgress()
	c.launch(0)
	run(switchOver)
	c.rejoin(0)
	c.nodes[1].Stop(t)
	c.rejoin(1)
	run(retire)
	run(verify)
	load.awaitProgress()
	load.stop()
	load.check()
}

// rotating is a cluster of gregor security init.
type rotating struct {
	quorum
	ca    authority // of the further listeners
	addrs []string
}

func newRotating(t *testing.T) *rotating {
	c := &rotating{quorum: quorum{folder: newFolder(t), admin: "-F secure/admin.properties"}, ca: newAuthority(t)}
	c.options = []cluster.Option{cluster.RealTimeouts} // heartbeats must follow the secrets
	line := "security init secure"
	for i := range c.files {
		c.addrs = append(c.addrs, harness.FreeAddr(t))
		line += fmt.Sprintf(" --broker %d=%s", i+1, c.addrs[i])
		c.files[i] = c.path(fmt.Sprintf("secure/broker-%d/server.properties", i+1))
	}
	c.gregor(line)
	c.set("listener.security.protocol.map=SASL_SSL:SASL_SSL", "config.providers=dir",
		"config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider")
	return c
}

func (c *rotating) set(lines ...string) {
	for i := range c.files {
		c.edit(i, "\nnode.id=", "\n"+strings.Join(lines, "\n")+"\nnode.id=")
	}
}

// listen adds a listener to every node, and returns the logins there.
func (c *rotating) listen(name, protocol string, settings ...string) (logins []login) {
	for i := range c.files {
		addr := harness.FreeAddr(c.t)
		c.edit(i, "://"+c.addrs[i], "://"+c.addrs[i]+","+strings.ToUpper(name)+"://"+addr)
		c.edit(i, "protocol.map=", "protocol.map="+strings.ToUpper(name)+":"+protocol+",")
		logins = append(logins, login{ca: c.ca, Addr: addr, Protocol: protocol})
	}
	for _, setting := range settings {
		c.set("listener.name." + name + "." + setting)
	}
	return logins
}

func (c *rotating) reload() {
	for _, node := range c.nodes {
		c.eventually(fmt.Sprint("reload --pid ", node.PID()))
	}
}

func (c *rotating) rejoin(node int) {
	c.start(node)
	for _, addr := range c.addrs {
		c.eventually("health --strict --wait 20s -b " + addr + " " + c.admin)
	}
}

// dial trusts the authorities that a file has at the time.
func (c *rotating) dial(ctx context.Context, trusted, addr string) (net.Conn, error) {
	config, err := readRoots(c.path(trusted))
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", addr)
}

// load writes numbered records to three partitions, one at a time to each.
type load struct {
	t       *testing.T
	client  *kgo.Client
	stop    func()
	written [3]atomic.Int64
	pauses  [3]time.Duration
}

func (c *rotating) startLoad() *load {
	c.eventually("topic create load -p 3 -r 3 -c min.insync.replicas=2 --if-not-exists " + c.admin)
	c.eventually("user add app --replace --password-file " + c.write("app", scramPassword) + " " + c.admin)
	c.eventually("acl add --user app --producer --consumer --group app --topic load " + c.admin)
	app := c.write("app.properties", c.clientFile("app", scramPassword))
	for _, addr := range c.addrs {
		c.eventually("topic list -F "+app+" -b "+addr, "load")
	}
	client := login{}.client(c.t, kgo.SeedBrokers(c.addrs...), kgo.DefaultProduceTopic("load"),
		kgo.SASL(scram.Auth{User: "app", Pass: scramPassword}.AsSha512Mechanism()),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.UnknownTopicRetries(-1),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return c.dial(ctx, "secure/ca.pem", addr) }))
	var writers sync.WaitGroup
	var stopped atomic.Bool
	l := &load{t: c.t, client: client, stop: func() { stopped.Store(true); writers.Wait() }}
	c.t.Cleanup(func() { client.Close(); l.stop() })
	for partition := range l.written {
		writers.Go(func() { l.write(partition, &stopped) })
	}
	l.awaitProgress()
	return l
}

func (l *load) write(partition int, stopped *atomic.Bool) {
	for n := 0; !stopped.Load(); n++ {
		began := time.Now()
		record := &kgo.Record{Partition: int32(partition), Value: []byte(strconv.Itoa(n))}
		if err := l.client.ProduceSync(l.t.Context(), record).FirstErr(); err != nil {
			l.t.Errorf("record %d of partition %d: %v", n, partition, err)
			return
		}
		l.pauses[partition] = max(l.pauses[partition], time.Since(began))
		l.written[partition].Add(1)
		time.Sleep(100 * time.Millisecond)
	}
}

func (l *load) awaitProgress() {
	for partition := range l.written {
		want := l.written[partition].Load() + 2
		poll.True(l.t, fmt.Sprint("writes to partition ", partition), func() bool { return l.written[partition].Load() >= want })
	}
}

// check reads every record back.
func (l *load) check() {
	total := l.written[0].Load() + l.written[1].Load() + l.written[2].Load()
	l.client.AddConsumeTopics("load")
	var read [3]int64
	for ctx := bounded(l.t); read[0]+read[1]+read[2] < total; {
		must(l.t, ctx.Err())
		for _, r := range l.client.PollFetches(ctx).Records() {
			if string(r.Value) != fmt.Sprint(read[r.Partition]) {
				l.t.Fatalf("partition %d has record %s in place of %d", r.Partition, r.Value, read[r.Partition])
			}
			read[r.Partition]++
		}
	}
	pause := max(l.pauses[0], l.pauses[1], l.pauses[2])
	l.t.Logf("%d records; the longest pause was %v", total, pause.Round(time.Millisecond))
	if long.Enabled() && pause > 5*time.Second {
		l.t.Error("a pause exceeds 5 seconds")
	}
}
