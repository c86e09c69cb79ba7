package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	defaultWait  = time.Minute
	pollInterval = 200 * time.Millisecond
)

// Command returns "gregor health".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "health",
		SuggestFor: []string{"ping", "status"},
		Short:      "Check that a broker is ready for clients",
		Long: `Lists the problems of the cluster, each with its cause and its fix.

Exits with 0 if the broker is ready and has loaded its groups, there is a
controller, the quorum (if any) has a leader, every partition has a leader
and enough in-sync replicas, and some broker has no full disk.
Other problems, such as one full disk in a cluster, missing data
or stalled work, are warnings: the first line then says "ready, but ..." unless
they are only risks. It also says so if the loss of one node or rack would stop
writes. An advertised address that leads nowhere from here, or to another
cluster, is a warning too; --ready and --replicated do not try those addresses.

With --ready, only the faults of that broker fail the check, as for the route
/health/ready. Use it where a failed check restarts the broker.

With --replicated, it passes when the next node may stop: all nodes run and could
rejoin, and /health/replicated passes on each. A rolling restart waits for this.`,
		Example: `  gregor health
  gregor health --wait 30s && gregor topic create orders
  gregor health --replicated --wait 10m`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	s := admin.NewSession(c, streams)
	wait := usage.Duration(c.Flags(), "wait", 0, "keep trying for this long")
	c.Flags().Lookup("wait").NoOptDefVal = defaultWait.String()
	var failing criteria
	c.Flags().BoolVar(&failing.strict, "strict", false,
		"also fail for an under-replicated partition, a node that is away, or another serious warning")
	c.Flags().BoolVar(&failing.ready, "ready", false, "fail only for a fault of the broker that is asked")
	c.Flags().BoolVar(&failing.replicated, "replicated", false, "fail only while it is not safe to stop a node")
	c.MarkFlagsMutuallyExclusive("strict", "ready", "replicated")
	c.Args = func(c *cobra.Command, args []string) error {
		// pflag takes the value in "--wait 30s" for an argument, because the value is optional.
		if len(args) == 1 && c.Flags().Changed("wait") {
			return usage.FlagError(c, c.Flags().Set("wait", args[0]))
		}
		return usage.Args(c, args)
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		s.ConnectionFlags = connect.GivenFlags(c)
		r, problem := await(c.Context(), &s.Connection, *wait, failing)
		if r.Healthy = problem == nil; !r.Healthy {
			r.Problem = problem.Error()
		}
		return cmp.Or(s.Print(r, r.show), problem)
	}
	return c
}

// await checks until the broker is healthy, the wait is over, or the problem is one that waiting does not cure.
func await(ctx context.Context, connection *connect.Options, wait time.Duration, c criteria) (report, error) {
	if wait <= 0 {
		return check(ctx, connection, c)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	r, problem := check(ctx, connection, c)
	for errors.Is(problem, connect.ErrNoBroker) || errors.Is(problem, errUnhealthy) {
		select {
		case <-ctx.Done():
			return r, fmt.Errorf("after %v: %w", wait, problem)
		case <-time.After(pollInterval):
		}
		// A check that the deadline cuts short says less than the one before it.
		if next, err := check(ctx, connection, c); err == nil || ctx.Err() == nil {
			r, problem = next, err
		}
	}
	return r, problem
}
