package mirror

import (
	"context"
	"fmt"
	"sync"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/command/mirror/records"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// workers is how many partitions are read at once. Each holds one fetch of either cluster in memory.
const workers = 4

// pair is a link with a connection to each of its clusters.
type pair struct {
	*session
	link          mirrorapi.Link
	local, source *records.Cluster
}

// onBothClusters is onTopics for a command that reads the source itself. The context of run has no deadline.
func (s *session) onBothClusters(c *cobra.Command, run func(*pair, context.Context) error) *cobra.Command {
	s.addSourceFlag(c)
	usage.RequireOne(c, "give the source's client file with --source, since brokers hand out no secrets", "source")
	return s.onTopics(c, func(ctx context.Context) error {
		options, err := s.Connection.Other("--source", s.sourceFile)
		if err != nil {
			return err
		}
		p := &pair{session: s}
		if p.link, err = s.selectedLink(ctx, true); err != nil {
			return err
		}
		if len(p.link.Topics) == 0 {
			return advice.Errorf("the link has no topic that you may describe; %s shows its pattern",
				advice.Command("mirror status"))
		}
		ctx = c.Context()
		// The copy comes first, so that its ends are never later than those of a source that is being written.
		if p.local, err = records.Connect(ctx, "this cluster", &s.Connection, p.topics()); err != nil {
			return err
		}
		defer p.local.Close()
		if p.source, err = records.Connect(ctx, "the source", options, p.topics()); err != nil {
			return err
		}
		defer p.source.Close()
		if p.source.ID != p.link.SourceClusterID {
			return fmt.Errorf("%s leads to cluster %q, but link %s copies cluster %q; give that cluster's file",
				s.sourceFile, p.source.ID, p.link.Name, p.link.SourceClusterID)
		}
		return run(p, ctx)
	})
}

func (p *pair) topics() []string {
	var names []string
	for _, t := range p.link.Topics {
		names = append(names, t.Name)
	}
	return names
}

// forks returns the fork of each local partition of a promoted topic. It is 0 for one that was added after the stop.
func (p *pair) forks(t mirrorapi.Topic) ([]int64, error) {
	forks := make([]int64, len(p.local.Topics[t.Name]))
	for _, partition := range t.Partitions {
		if partition.Fork < 0 || int(partition.Partition) >= len(forks) {
			return nil, fmt.Errorf("%s-%d has no fork, or no longer exists here; name the other topics", t.Name, partition.Partition)
		}
		forks[partition.Partition] = partition.Fork
	}
	return forks, nil
}

// job is work on one partition. Offsets returns how many it reads.
type job interface{ Offsets() int64 }

// runAll does several jobs at a time under a progress bar, and stops at the first error.
func runAll[J job](
	ctx context.Context, s *session, label string, jobs []J, run func(J, context.Context, records.Progress) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	bar := terminal.NewProgressBar(s.Streams, label, terminal.Records)
	defer bar.Close()
	queue := make(chan J, len(jobs))
	var done, total int64
	for _, j := range jobs {
		total += j.Offsets()
		queue <- j
	}
	close(queue)
	var mu sync.Mutex
	advance := func(offsets int64) {
		mu.Lock()
		defer mu.Unlock()
		done += offsets
		bar.Set(done, total)
	}
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for j := range queue {
				if err := run(j, ctx, advance); err != nil {
					cancel(err)
					return
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
