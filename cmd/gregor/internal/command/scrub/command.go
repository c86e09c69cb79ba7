package scrub

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/limits/units"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

type scrubbing struct {
	*admin.Session
	what   protocol.ScrubRequest
	broker *int32
	rate   string
}

// Command returns "gregor cluster scrub".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "scrub [TOPIC]",
		SuggestFor: []string{"verify", "fsck"},
		Short:      "Check stored records for damage now, and repair it (gregor only)",
		Long: `Has every broker read its replicas from the disk, and repair damage from other
replicas. Leaders also look for the objects of tiered topics in the store.
Without a topic or --broker, it also does what gregor backup verify does.
It waits for the result. The exit code is 1 if damage remains, or if a
replica could not be checked. It needs ALTER on the cluster.`,
		Example: `  gregor cluster scrub
  gregor cluster scrub orders --partition 2
  gregor cluster scrub --broker 1 --rate 50MiB`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	o := &scrubbing{Session: admin.NewSession(c, streams)}
	partition := c.Flags().Int32P("partition", "p", 0, "check only this `PARTITION` of the topic")
	broker := c.Flags().Int32("broker", 0, "check only the replicas on the broker with this `ID`")
	c.Flags().StringVar(&o.rate, "rate", "", "the `BYTES` that each broker may read in a second (default no limit)")
	c.PreRunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			o.what.Topic = args[0]
		}
		if c.Flags().Changed("partition") {
			o.what.Partition = partition
		}
		if c.Flags().Changed("broker") {
			o.broker = broker
		}
		return o.checkFlags(len(args) > 0)
	}
	c.RunE = question.Run(o.Session, o.run)
	return c
}

func (o *scrubbing) checkFlags(hasTopic bool) error {
	if o.what.Topic == "" && (hasTopic || o.what.Partition != nil) {
		return advice.Errorf("the topic is missing; name it, as in %s",
			advice.Command("cluster scrub", "orders", "--partition", 2))
	}
	if o.rate != "" {
		rate, err := units.ParseRate(o.rate)
		if err != nil || rate == 0 {
			return fmt.Errorf("--rate %q is not a size above 0; use one such as 50MiB", o.rate)
		}
		o.what.BytesPerSecond = rate
	}
	return nil
}

func (o *scrubbing) run(ctx context.Context, _ []string) error {
	brokers, err := o.brokers(ctx)
	if err != nil {
		return err
	}
	o.what.ID = rand.Text()
	ctx, cancel := o.UntilInterrupted()
	defer cancel()
	r := &report{Brokers: make([]brokerResult, len(brokers))}
	bar := terminal.NewProgressBar(o.Streams, "Checking", terminal.Bytes)
	var mu sync.Mutex
	var running sync.WaitGroup
	for i, id := range slices.Sorted(maps.Keys(brokers)) {
		running.Go(func() {
			o.await(ctx, id, brokers[id], func(now brokerResult) {
				mu.Lock()
				defer mu.Unlock()
				r.Brokers[i] = now
				bar.Set(r.progress())
			})
		})
	}
	running.Wait()
	bar.Close()
	r.Backup = o.verifyBackup(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !slices.ContainsFunc(r.Brokers, func(b brokerResult) bool { return !isRefusal(b.err) }) {
		return r.Brokers[0].err
	}
	if err := o.Print(r, r.print); err != nil {
		return err
	}
	return r.verdict()
}

// brokers returns the brokers that have something to check, and whether each is registered.
func (o *scrubbing) brokers(ctx context.Context) (map[int32]bool, error) {
	var topics []string
	if o.what.Topic != "" {
		if _, err := connect.Topic(ctx, o.Admin, o.what.Topic); err != nil {
			return nil, err
		}
		topics = []string{o.what.Topic}
	}
	metadata, err := o.Admin.Metadata(ctx, topics...)
	if err != nil {
		return nil, err
	}
	live, brokers := metadata.Brokers.NodeIDs(), map[int32]bool{}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if o.what.Partition == nil || *o.what.Partition == p.Partition {
					brokers[id] = slices.Contains(live, id)
				}
			}
		}
	}
	if o.what.Topic == "" { // also for topics that this user may not see
		for _, id := range live {
			brokers[id] = true
		}
	}
	if len(brokers) == 0 && o.what.Partition != nil {
		return nil, advice.Errorf("topic %q has no partition %d; %s lists its partitions",
			o.what.Topic, *o.what.Partition, advice.Command("topic describe"))
	}
	if o.broker == nil && len(brokers) > 0 {
		return brokers, nil
	}
	if o.broker != nil {
		if registered, ok := brokers[*o.broker]; ok {
			return map[int32]bool{*o.broker: registered}, nil
		}
		return nil, fmt.Errorf("broker %d has nothing to check; choose one of %v", *o.broker,
			slices.Sorted(maps.Keys(brokers)))
	}
	return nil, advice.Errorf("the cluster lists no brokers; try again when %s passes", advice.Command("health"))
}

// await asks a broker until its check is done, and passes each answer to update. The broker holds each back briefly.
func (o *scrubbing) await(ctx context.Context, id int32, registered bool, update func(brokerResult)) {
	for {
		now := brokerResult{Broker: id, err: errors.New("it is not registered in the cluster")}
		if registered {
			_, now.err = admin.Within(ctx, o.Session, func(ctx context.Context) (struct{}, error) {
				return struct{}{}, question.AskBroker(ctx, o.Client.Broker(int(id)), protocol.Scrub, o.what, &now.ScrubResult)
			})
		}
		if errors.Is(now.err, question.ErrNotGregor) {
			now.Error = "it runs Apache Kafka or an older gregor"
		} else if now.err != nil {
			now.Error = now.err.Error()
		}
		now.Findings, now.Failures = append([]protocol.ScrubFinding{}, now.Findings...), append([]string{}, now.Failures...)
		if update(now); now.Done || now.err != nil {
			return
		}
	}
}
