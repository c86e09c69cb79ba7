package clitest

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/config"
	"gregor/cmd/gregor/internal/term/terminal"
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
	Check(t, err)
	embedded, err := broker.New(broker.Config{Settings: layer.Values})
	Check(t, err)
	Check(t, embedded.Start(t.Context()))
	t.Cleanup(func() { Check(t, embedded.Shutdown(context.Background())) })
	b := &Broker{Broker: embedded, t: t}
	b.Admin = kadm.NewClient(b.Client())
	return b
}

// Client returns a client that is closed when the test ends.
func (b *Broker) Client(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(b.Addr()))...)
	Check(b.t, err)
	b.t.Cleanup(client.Close)
	return client
}

// CreateTopic creates a topic.
func (b *Broker) CreateTopic(name string, partitions int32) {
	b.t.Helper()
	_, err := b.Admin.CreateTopic(b.t.Context(), partitions, 1, nil, name)
	Check(b.t, err)
}

// Produce writes each record to the topic and partition that it names.
func (b *Broker) Produce(records ...*kgo.Record) {
	b.t.Helper()
	client := b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	Check(b.t, client.ProduceSync(b.t.Context(), records...).FirstErr())
}

// Command returns a Command that is directed at this broker.
func (b *Broker) Command(build func(terminal.Streams) *cobra.Command) Command {
	return Command{T: b.t, Build: build, Flags: []string{"-b", b.Addr()}}
}

// Command runs a command in the test's process.
type Command struct {
	T        testing.TB
	Build    func(terminal.Streams) *cobra.Command
	Flags    []string // follow the arguments of every run
	Stdin    string
	Terminal bool // whether the streams claim to be terminals
}

// Run runs the command and returns what it wrote.
func (c Command) Run(args ...string) (stdout, stderr string, err error) {
	var out, errOut strings.Builder
	command := c.Build(terminal.Streams{
		In: strings.NewReader(c.Stdin), Out: &out, Err: &errOut,
		InIsTerminal: c.Terminal, OutIsTerminal: c.Terminal, ErrIsTerminal: c.Terminal,
	})
	command.SilenceErrors, command.SilenceUsage = true, true
	command.SetOut(&out)
	command.SetErr(&errOut)
	command.SetArgs(append(append([]string{}, args...), c.Flags...))
	err = command.ExecuteContext(c.T.Context())
	return out.String(), errOut.String(), err
}

// Output returns the standard output of a run that must succeed.
func (c Command) Output(args ...string) string {
	c.T.Helper()
	stdout, stderr, err := c.Run(args...)
	if err != nil {
		c.T.Fatalf("%q: %v\n%s%s", args, err, stdout, stderr)
	}
	return stdout
}

// Prints checks that a run succeeds and that its output contains want, with runs of spaces reduced to one.
func (c Command) Prints(want string, args ...string) {
	c.T.Helper()
	stdout := c.Output(args...)
	words := strings.FieldsFunc(stdout, func(r rune) bool { return r == ' ' })
	if !strings.Contains(strings.Join(words, " "), want) {
		c.T.Errorf("%q: the output lacks %q:\n%s", args, want, stdout)
	}
}

// Previews runs a destructive command with --dry-run, and on a terminal whose user declines. The caller checks that
// nothing has changed.
func (c Command) Previews(args ...string) {
	c.T.Helper()
	c.Terminal, c.Stdin = true, "n\n"
	c.Fails(terminal.ErrDeclined.Error(), args...)
	c.Prints("Dry run", append(args, "--dry-run")...)
}

// Fails checks that a run fails with an error that contains want.
func (c Command) Fails(want string, args ...string) {
	c.T.Helper()
	if stdout, _, err := c.Run(args...); err == nil || !strings.Contains(err.Error(), want) {
		c.T.Errorf("%q: got error %v, want %q\n%s", args, err, want, stdout)
	}
}

// Check ends the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
