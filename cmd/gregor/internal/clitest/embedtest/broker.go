package embedtest

import (
	"context"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
)

// Broker is a running broker that stops when its test ends.
type Broker struct {
	*broker.Broker
	Admin *kadm.Client

	t testing.TB
}

// StartBroker starts a broker on a free port, with settings of the form key=value.
func StartBroker(t testing.TB, settings ...string) *Broker {
	t.Helper()
	layer, err := config.Settings("test", append([]string{
		"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=" + t.TempDir(), "group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	}, settings...))
	clitest.Check(t, err)
	embedded, err := broker.New(broker.Config{Settings: layer.Values})
	clitest.Check(t, err)
	clitest.Check(t, embedded.Start(t.Context()))
	t.Cleanup(func() { clitest.Check(t, embedded.Shutdown(context.Background())) })
	b := &Broker{Broker: embedded, t: t}
	b.Admin = kadm.NewClient(b.Client())
	return b
}

// Client returns a client that is closed when the test ends.
func (b *Broker) Client(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(b.Addr()))...)
	clitest.Check(b.t, err)
	b.t.Cleanup(client.Close)
	return client
}

// CreateTopic creates a topic.
func (b *Broker) CreateTopic(name string, partitions int32) {
	b.t.Helper()
	_, err := b.Admin.CreateTopic(b.t.Context(), partitions, 1, nil, name)
	clitest.Check(b.t, err)
}

// Produce writes each record to the topic and partition that it names.
func (b *Broker) Produce(records ...*kgo.Record) {
	b.t.Helper()
	client := b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	clitest.Check(b.t, client.ProduceSync(b.t.Context(), records...).FirstErr())
}

// Command returns a Command that is directed at this broker.
func (b *Broker) Command(build func(terminal.Streams) *cobra.Command) clitest.Command {
	return clitest.Command{T: b.t, Build: build, Flags: []string{"-b", b.Addr()}}
}
