package reassign

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

// RunningDirMove is a move between two log directories that a broker has started.
type RunningDirMove struct {
	placement.ID
	Broker int32  `json:"broker"`
	From   string `json:"from_dir"`
	To     string `json:"to_dir"`
}

// DirMoves are the moves between log directories that are in progress.
type DirMoves struct {
	Moves []RunningDirMove

	session *admin.Session
	brokers []int32 // those with a move or a cordoned directory, where a drain may have left its throttle
}

// FindDirMoves asks every running broker. One that does not answer only causes a warning.
func FindDirMoves(ctx context.Context, s *admin.Session) (*DirMoves, error) {
	d := &DirMoves{session: s}
	running, err := runningBrokers(ctx, s)
	for _, id := range running {
		dirs, err := d.readDirs(ctx, id)
		if err != nil {
			s.Warnf("broker %d does not list the moves between its log directories: %v", id, s.Connection.Explain(err))
		}
		moves := runningIn(id, dirs)
		d.Moves = append(d.Moves, moves...)
		if len(moves) > 0 || slices.ContainsFunc(dirs, func(dir changes.LogDir) bool { return dir.Cordoned }) {
			d.brokers = append(d.brokers, id)
		}
	}
	return d, err
}

func (d *DirMoves) readDirs(ctx context.Context, broker int32) ([]changes.LogDir, error) {
	return changes.ReadLogDirs(ctx, d.session.Transport(), broker)
}

func runningIn(broker int32, dirs []changes.LogDir) (moves []RunningDirMove) {
	for _, to := range dirs {
		for _, id := range largestFirst(to.Futures, nil) {
			for _, from := range dirs {
				if _, ok := from.Replicas[id]; ok {
					moves = append(moves, RunningDirMove{id, broker, from.Path, to.Path})
				}
			}
		}
	}
	return moves
}

// Throttle sets a new rate for the moves. It does nothing if rate is 0.
func (d *DirMoves) Throttle(ctx context.Context, rate Rate) error {
	if rate == 0 {
		return nil
	}
	for _, id := range d.brokers {
		if err := d.setRate(ctx, id, new(rate.String())); err != nil {
			return err
		}
	}
	return nil
}

func (d *DirMoves) setRate(ctx context.Context, broker int32, rate *string) error {
	err := changes.ChangeBrokerSettings(ctx, d.session.Transport(), broker, map[string]*string{changes.DirMoveRateKey: rate})
	if err != nil {
		return fmt.Errorf("changing the throttle of broker %d: %w", broker, err)
	}
	return nil
}

// Cancel moves each replica to where it is, which ends its move.
func (d *DirMoves) Cancel(ctx context.Context) error {
	for _, m := range d.Moves {
		if err := changes.StartDirMove(ctx, d.session.Transport(), m.Broker, m.ID, m.From); err != nil {
			return err
		}
	}
	return nil
}

// Finish waits until the moves have ended. It removes the throttle of each broker that has no other, and reports
// whether there was one.
func (d *DirMoves) Finish(ctx context.Context) (removed bool, err error) {
	for _, id := range d.brokers {
		var left []RunningDirMove
		err := poll(ctx, func() (bool, error) {
			dirs, err := d.readDirs(ctx, id)
			left = runningIn(id, dirs)
			return !slices.ContainsFunc(left, func(m RunningDirMove) bool { return slices.Contains(d.Moves, m) }), err
		})
		throttled := false
		if err == nil && len(left) == 0 {
			throttled, err = d.isThrottled(ctx, id)
		}
		if throttled {
			removed, err = true, d.setRate(ctx, id, nil)
		}
		if err != nil {
			return false, err
		}
	}
	return removed, nil
}

func (d *DirMoves) isThrottled(ctx context.Context, broker int32) (bool, error) {
	ctx, cancel := d.session.Connection.WithTimeout(ctx)
	defer cancel()
	described, err := kadm.NewClient(d.session.Client).DescribeBrokerConfigs(ctx, broker)
	if err != nil || len(described) == 0 {
		return false, err
	}
	return slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool {
		return c.Key == changes.DirMoveRateKey && c.Source == kmsg.ConfigSourceDynamicBrokerConfig
	}), described[0].Err
}
