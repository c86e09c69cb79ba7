package restore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
)

// Command returns the command without the flags for the broker's settings. run calls MetadataTools.Restore,
// with the given settings above the broker's.
func Command(t terminal.Streams, run func(context.Context, config.Layer, broker.RestoreOptions) error) *cobra.Command {
	var options broker.RestoreOptions
	c := &cobra.Command{
		Use:   "restore [URL]",
		Short: "Restore a lost broker or cluster, or one topic, from the bucket",
		Long: `Fills an empty data directory from the backup in a bucket: with topics and their
records, settings, users, ACLs, schemas and group offsets. The segments of
tiered topics stay in the bucket. The command says which moment it can restore
and what that lacks, and asks before it changes anything.

Give it the settings of the new broker. URL stands for gregor.remote.url.
For a cluster, run it on one node only, and start the others empty.

The new cluster takes over the bucket, and the old one can no longer write
there, unless you add --read-only. If the command is interrupted, run it again.

With --topic, it instead has a running cluster read one topic of its backup, and
write the committed records to a new topic, at their original offsets. A deleted
topic that gets its old name also gets back the positions of its groups.`,
		Example: `  gregor backup restore --config /etc/gregor/server.properties --dry-run
  gregor backup restore file:///mnt/tier --data-dir /var/lib/gregor
  gregor backup restore file:///mnt/tier --at '10 minutes ago'
  gregor backup restore file:///mnt/tier --cluster a:9092,b:9092,c:9092
  gregor backup restore --topic orders --as orders-before --at 14:05`,
		Args: cobra.MaximumNArgs(1),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		given := config.Layer{Origin: "the command line"}
		if len(args) > 0 {
			if args[0] == "" {
				return errors.New("the URL is empty; give one, or leave it out to use gregor.remote.url")
			}
			given.Values = map[string]string{"gregor.remote.url": args[0]}
		}
		steps := &stepProgress{streams: t, printed: time.Now()}
		defer steps.close()
		options.Progress = steps.set
		options.Waiting = steps.wait
		return run(c.Context(), given, options)
	}
	f := c.Flags()
	f.Var(backup.MomentFlag{At: &options.At}, "at", "restore the last moment up to this time: 14:05, 2026-01-31T14:05:00Z or '10 minutes ago'")
	f.Int32SliceVar(&options.NodeIDs, "node-ids", nil, "the ids of all new nodes, if they set node.id")
	f.BoolVar(&options.Force, "force", false, "take over the bucket although a cluster has used it in the last minutes")
	f.BoolVar(&options.ReadOnly, "read-only", false, "restore for a drill: neither this command nor the broker changes the bucket")
	f.BoolVar(&options.AcceptMissing, "accept-missing", false, "go on although records are missing from the bucket")
	f.BoolVar(&options.IgnoreLogStart, "ignore-log-start", false, "also restore records that the old cluster no longer served")
	f.BoolVar(&options.NoRetention, "no-retention", false, "let topics keep their records until you set a retention")
	addTopicMode(c, t, &options)
	return c
}

// stepProgress shows a bar for each step. Where there is no terminal, it prints a line now and then.
type stepProgress struct {
	streams terminal.Streams

	mu      sync.Mutex
	bar     *terminal.ProgressBar
	printed time.Time
}

func (p *stepProgress) set(step string, done, total int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bar == nil {
		p.bar = terminal.NewProgressBar(p.streams, step, terminal.Partitions)
	}
	p.bar.Set(int64(done), int64(total))
	if !p.streams.ErrIsTerminal && time.Since(p.printed) > 5*time.Second {
		p.printed = time.Now()
		fmt.Fprintf(p.streams.Err, "%s: %d of %d\n", step, done, total)
	}
	if done == total {
		p.close()
	}
}

func (p *stepProgress) wait(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.close()
	fmt.Fprintf(p.streams.Err, "Waiting for the bucket, until it responds or you interrupt this: %v\n", cause)
}

func (p *stepProgress) close() {
	if p.bar != nil {
		p.bar.Close()
		p.bar = nil
	}
}
