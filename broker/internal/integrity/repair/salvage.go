package repair

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"sync"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// anyDamage is the number of damaged segments of a log that did not open, and so could not be checked.
const anyDamage = math.MaxInt

// Salvages does what gregor data log salvage does, at the end of a clean stop. Only a start can cut damage out of a
// log, and only a closed log directory can be prepared for that. A crash forgets the decisions, and the damage is
// listed again. The zero value is ready for use.
type Salvages struct {
	mu  sync.Mutex
	due map[string]int // the number of damaged segments that the user was shown, by directory of the partition
}

// Choice returns the choice to salvage the partition in dir, which is known to have so many damaged segments.
func (s *Salvages) Choice(dir string, segments int) decision.Choice {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.due[dir] >= segments {
		return decision.Advice("restart the broker, which cuts the damage out as was decided")
	}
	return decision.Choice{
		Name: "salvage",
		Effect: "cut out only the damaged batches when you next restart the broker, whose stop then reads the whole " +
			"partition; their offsets are listed as missing afterwards",
		Do: func(context.Context, relay.Caller) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.due == nil {
				s.due = map[string]int{}
			}
			s.due[dir] = segments
			return nil
		},
	}
}

// Apply must follow a clean close of the log directories. It only logs a failure, which changes no record.
func (s *Salvages) Apply(fsys vfs.FS, logger *slog.Logger) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for dir, segments := range s.due {
		logger.Info("preparing a damaged log, so that the next start cuts the damage out", "dir", dir)
		if err := salvage(fsys, dir, segments); err != nil {
			logger.Error("damage will not be cut out; start the broker, and run gregor cluster scrub and gregor repair",
				"dir", dir, "error", err)
		}
	}
}

func salvage(fsys vfs.FS, dir string, segments int) error {
	lock, err := logdir.Lock(fsys, filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer lock.Close()
	plan, err := logdir.PlanSalvage(fsys, dir)
	if plan == nil { // the damage has been repaired or deleted meanwhile
		return err
	}
	if found := len(plan.Damage()); found > segments {
		return fmt.Errorf("%d segments are damaged, but the decision was about %d", found, segments)
	}
	return plan.Apply()
}
