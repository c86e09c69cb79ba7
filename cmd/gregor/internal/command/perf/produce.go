package perf

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	maxSamples    = 100_000
	maxRecordSize = 64 << 20
	maxLinger     = time.Minute // the limit of kgo
	// payloadBytes is larger than a usual batch, so that compression finds no repeated values.
	payloadBytes = 4 << 20
)

// load is a run of `perf produce`.
type load struct {
	settings            produce.Settings
	records, size, rate int64

	payload []byte
	began   time.Time
	woke    time.Time       // when the last wait for a record's turn ended
	samples []time.Duration // belongs to the Sender's callbacks until it has closed without an error
}

func produceCommand(o *options) *cobra.Command {
	var l load
	c := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Write random records and report throughput and latency",
		Long: `Writes records of random letters, which stay in the topic. Latency is the time
until a record is acknowledged. At full speed most of it is spent in the client's
queue, so use --rate to measure it. Add --linger 0 to send each record at once.
Ctrl-C ends the run and prints the result.`,
		Example: `  gregor cluster perf produce load-test --count 1000000 --size 100
  gregor cluster perf produce load-test --rate 2000 --linger 0 --format json`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(o.cluster.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case l.records < 1:
				return fmt.Errorf("--count %d must be 1 or more", l.records)
			case l.size > maxRecordSize:
				return fmt.Errorf("--size %d must be between 0 and %d bytes", l.size, maxRecordSize)
			case l.rate < 0:
				return fmt.Errorf("--rate %d must be positive; omit it for full speed", l.rate)
			case l.settings.Linger < 0 || l.settings.Linger > maxLinger:
				return fmt.Errorf("--linger %v must be between 0 and %v", l.settings.Linger, maxLinger)
			}
			l.settings.Topic = args[0]
			ctx, stop := terminal.OnInterrupt(c.Context())
			defer stop()
			return l.run(ctx, o)
		},
	}
	l.settings.AddFlags(c)
	c.Flags().Int64VarP(&l.records, "count", "c", 100_000, "number of records")
	usage.SizeVar(c.Flags(), &l.size, "size", 1000, "size of each value in `bytes`")
	c.Flags().Int64Var(&l.rate, "rate", 0, "records per second (default: full speed)")
	usage.DurationVar(c.Flags(), &l.settings.Linger, "linger", l.settings.Linger, "how long a batch waits for more records")
	return c
}

func (l *load) run(ctx context.Context, o *options) error {
	sender, err := produce.NewSender(ctx, &o.cluster, l.settings)
	if err != nil {
		return err
	}
	l.payload = make([]byte, payloadBytes+l.size)
	for i := range l.payload {
		l.payload[i] = 'A' + rand.N[byte](26)
	}
	bar := terminal.NewProgressBar(o.streams, "Producing", terminal.Records)
	l.began = time.Now()
	err = l.send(ctx, sender, bar)
	err = cmp.Or(sender.Close(), err)
	r := newResult(sender.Acknowledged(), sender.Acknowledged()*l.size, time.Since(l.began))
	bar.Close()
	if err != nil {
		return fmt.Errorf("%w (%s acknowledged)", err, terminal.Count(r.Records, "record"))
	}
	r.Latency = percentiles(l.samples)
	r.Linger = new(milliseconds(l.settings.Linger))
	return o.format.Print(o.streams.Out, r, r.print)
}

func (l *load) send(ctx context.Context, sender *produce.Sender, bar *terminal.ProgressBar) error {
	sampleEvery := (l.records-1)/maxSamples + 1
	for i := range l.records {
		due := l.awaitTurn(ctx, i)
		if ctx.Err() != nil {
			break
		}
		var acknowledged func()
		if i%sampleEvery == 0 {
			acknowledged = func() { l.samples = append(l.samples, time.Since(due)) }
			bar.Set(sender.Acknowledged(), l.records)
		}
		record := kgo.Record{Value: l.payload[i*l.size%payloadBytes:][:l.size], Timestamp: due}
		if err := sender.Send(&record, acknowledged); err != nil {
			return err
		}
	}
	return nil
}

// awaitTurn waits until record i is due and returns that time. Latency counts from there, so a stall of the cluster
// shows in all the records that it held up. A timer can be a millisecond late, which the cluster did not cause, so no
// record is due before the wait has ended.
func (l *load) awaitTurn(ctx context.Context, i int64) time.Time {
	if l.rate == 0 {
		return time.Now()
	}
	due := l.began.Add(time.Duration(float64(i) / float64(l.rate) * float64(time.Second)))
	if wait := time.Until(due); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
		l.woke = time.Now()
	}
	if due.Before(l.woke) {
		return l.woke
	}
	return due
}
