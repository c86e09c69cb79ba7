package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// dirMoveAttempts allows for a move that finishes while the broker lists its directories, and so looks like a failure.
const dirMoveAttempts = 3

// DirDrain empties one log directory of a broker into its other directories.
type DirDrain struct {
	*admin.Session
	Broker int32
	Dir    string
	Rate   Rate
}

// Plan returns the moves that remain, including those in progress. It changes nothing.
func (d DirDrain) Plan(ctx context.Context) (*DirPlan, error) {
	dirs, err := changes.ReadLogDirs(ctx, d.Transport(), d.Broker)
	if err != nil {
		return nil, fmt.Errorf("listing the log directories of broker %d: %w", d.Broker, err)
	}
	return planDir(dirs, d.Dir)
}

// Run cordons the directory, and returns when it has no replicas. The error says what goes on in the broker.
func (d DirDrain) Run(ctx context.Context, plan *DirPlan) error {
	cordoned := slices.Concat(plan.Cordoned, []string{d.Dir})
	settings := map[string]*string{changes.CordonKey: new(strings.Join(cordoned, ","))}
	if d.Rate != 0 {
		settings[changes.DirMoveRateKey] = new(d.Rate.String())
	}
	if err := changes.ChangeBrokerSettings(ctx, d.Transport(), d.Broker, settings); err != nil {
		return fmt.Errorf("cordoning %s: %w", d.Dir, err)
	}
	err := d.move(ctx, plan)
	if err == nil && (d.Rate != 0 || plan.resumed) { // an interrupted run may have left its throttle
		err = changes.ChangeBrokerSettings(ctx, d.Transport(), d.Broker, map[string]*string{changes.DirMoveRateKey: nil})
	}
	if err == nil {
		err = d.verify(ctx)
	}
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	return advice.Errorf("%v\n%s stays cordoned, and moves that have started go on; run the same command again to "+
		"finish, or %s", d.Connection.Explain(err), d.Dir, advice.Command("cluster cancel"))
}

// move plans again after each round, because a partition may have been created before the cordon took effect.
func (d DirDrain) move(ctx context.Context, plan *DirPlan) error {
	if !d.ErrIsTerminal && len(plan.Moves) > 0 {
		fmt.Fprintf(d.Err, "waiting for %s\n", terminal.Count(len(plan.Moves), "move"))
	}
	bar := terminal.NewProgressBar(d.Streams, "moving", terminal.Bytes)
	defer bar.Close()
	var total int64
	attempts := map[placement.ID]int{}
	return poll(ctx, func() (done bool, err error) {
		var remaining int64
		for _, m := range plan.Moves {
			remaining += max(m.Bytes-m.copied, 1) // a full bar would erase itself
			if m.running {
				continue
			}
			if attempts[m.ID] == dirMoveAttempts {
				return false, advice.Errorf("broker %d does not move %v; its log or %s names the cause",
					d.Broker, m.ID, advice.Command("health"))
			}
			attempts[m.ID]++
			if err := changes.StartDirMove(ctx, d.Transport(), d.Broker, m.ID, m.To); err != nil {
				return false, err
			}
		}
		total = max(total, remaining, 1)
		bar.Set(total-remaining, total)
		plan, err = d.Plan(ctx)
		return err == nil && len(plan.Moves) == 0, err
	})
}

// verify checks that each replica of the broker is in another directory, because a broker does not list the logs that
// it cannot open.
func (d DirDrain) verify(ctx context.Context) error {
	ctx, cancel := d.Connection.WithTimeout(ctx)
	defer cancel()
	c, err := topology.Load(ctx, d.Session)
	if err != nil {
		return err
	}
	plan, err := d.Plan(ctx)
	if err != nil {
		return err
	}
	if len(plan.Moves) > 0 {
		return fmt.Errorf("%v has just arrived in %s", plan.Moves[0].ID, d.Dir)
	}
	for _, p := range c.Partitions {
		if slices.Contains(p.Replicas, d.Broker) && !plan.listed[p.ID] {
			return advice.Errorf("%v is not open on broker %d and may still be in %s; unless it is being created or "+
				"deleted, repair it as %s describes", p.ID, d.Broker, d.Dir, advice.Command("health"))
		}
	}
	return nil
}
