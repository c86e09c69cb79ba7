package groupview

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/selector"
)

// MaxMoves limits the partitions of one reset.
const MaxMoves = selector.MaxPartitions

// maxWarnings limits the offsets outside the log that a plan names in words. Its moves have all of them.
const maxWarnings = 10

const shareType = "share"

// Target is where a reset moves offsets to.
type Target string

// The targets of a reset.
const (
	ToEarliest Target = "earliest"
	ToLatest   Target = "latest"
	ToTime     Target = "time"   // the first record at or after Reset.Time, or else the end
	ToOffset   Target = "offset" // Reset.Offset
	ToShift    Target = "shift"  // the committed offset plus Reset.Shift; a partition without one is left alone
)

// Reset says how to move the offsets of a group.
type Reset struct {
	To            Target
	Time          time.Time
	Offset, Shift int64
	// Topics are names, or some partitions as in "orders:0-3,7". Without any, all partitions of the topics in which the
	// group has offsets are moved. With some, a group that does not exist is created.
	Topics []string
	// Share creates such a group as a share group.
	Share bool
}

// Plan is the moves of a reset.
type Plan struct {
	// Moves are sorted by topic and partition.
	Moves    []Move   `json:"moves"`
	Warnings []string `json:"warnings"`
	// Token is the argument with which Apply makes exactly these moves.
	Token string `json:"plan"`
}

// Move is the change of one offset.
type Move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Old       *int64 `json:"old_offset,string"` // nil if there is none
	New       int64  `json:"new_offset,string"`
	// Asked is the offset that was asked for, if that is outside the log. New is then the nearer end of the log.
	Asked *int64 `json:"asked_offset,string"`
	// Start and End are the log start offset and the high watermark, and NewLag is the distance from New to End.
	Start  int64 `json:"start_offset,string"`
	End    int64 `json:"end_offset,string"`
	NewLag int64 `json:"new_lag"`
}

// Preview returns what a reset would do, and changes nothing. It refuses what Apply would refuse: a group with members,
// and a user who may not read the group or one of the topics.
func Preview(ctx context.Context, c relay.Caller, id string, r Reset) (Plan, error) {
	if err := r.check(); err != nil {
		return Plan{}, err
	}
	g, exists, err := idleGroup(ctx, c, id)
	switch {
	case err != nil:
		return Plan{}, err
	case !exists && (len(r.Topics) == 0 || r.To == ToShift):
		return Plan{}, notFound(id)
	case exists && r.Share && g.Type != shareType:
		return Plan{}, invalid("group %s is a %s group, not a share group; omit share, or use another id",
			prose.Quote(id), g.Type)
	}
	selectors := r.Topics
	if len(selectors) == 0 {
		selectors = slices.DeleteFunc(slices.Sorted(maps.Keys(g.Offsets)), func(t string) bool { return g.Repartitions[t] })
	}
	selected, err := selector.Select(ctx, c, api.Read, selectors) // as for a commit
	if err != nil {
		return Plan{}, err
	}
	moves, err := r.moves(ctx, c, g, selected)
	if err != nil {
		return Plan{}, err
	}
	if len(moves) == 0 {
		return Plan{}, invalid(
			"group %s has no committed offsets to move; choose topics and a target other than a shift", prose.Quote(id))
	}
	plan := Plan{Moves: moves, Warnings: outsideWarnings(moves)}
	if !exists {
		created := fmt.Sprintf("Group %s does not exist; the reset creates it.", prose.Quote(id))
		plan.Warnings = slices.Insert(plan.Warnings, 0, created)
	}
	if g.Stateful {
		plan.Warnings = append(plan.Warnings, "The application keeps its state, so records that it reads again count twice.")
	}
	plan.Token = encodePlan(id, r.Share || g.Type == shareType, moves)
	return plan, nil
}

func (r Reset) check() error {
	switch {
	case !slices.Contains([]Target{ToEarliest, ToLatest, ToTime, ToOffset, ToShift}, r.To):
		return invalid("to=%.40q: must be earliest, latest, time, offset or shift", r.To)
	case r.To == ToOffset && r.Offset < 0:
		return invalid("offset=%d: must not be negative; to move back, use a shift", r.Offset)
	case len(r.Topics) > MaxMoves:
		return tooManyMoves()
	}
	return nil
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidRequest, format, args...)
}

func tooManyMoves() error {
	return invalid("a reset can move at most %d partitions; choose fewer topics or partitions at a time", MaxMoves)
}

// idleGroup returns a group whose offsets the user may change now, and whether it exists.
func idleGroup(ctx context.Context, c relay.Caller, id string) (g groupStatus, exists bool, err error) {
	if err := c.Request().Check(api.Read, api.Group(id)); err != nil {
		return g, false, err
	}
	if len(id) > math.MaxInt16 {
		return g, false, kafkaerr.New(kerr.InvalidGroupID, "the group id has %d bytes; the limit is %d",
			len(id), math.MaxInt16)
	}
	err = awaitCoordinator(ctx, func() (err error) {
		g, err = AskCoordinator(ctx, c, id, askOffsets, rawID(id), relay.GatherTimeout)
		return err
	})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound):
		return groupStatus{}, false, nil
	case err == nil && g.Members > 0:
		err = hasMembers(id, "reset", g)
	}
	return g, true, err
}

// moves keeps every offset between the start and the end of its partition, as `gregor group reset` does.
func (r Reset) moves(ctx context.Context, c relay.Caller, g groupStatus, selected []selector.Partition) ([]Move, error) {
	if r.To == ToShift {
		selected = slices.DeleteFunc(selected, func(p selector.Partition) bool {
			return g.offset(p.Topic, p.Partition) == noOffset
		})
	}
	moves, err := boundedMoves(ctx, c, selected)
	if err != nil {
		return nil, err
	}
	var byTime []int64
	if r.To == ToTime {
		if byTime, err = selector.OffsetsAt(ctx, c, selected, r.Time); err != nil {
			return nil, err
		}
	}
	for i := range moves {
		m := &moves[i]
		m.Old = known(g.offset(m.Topic, m.Partition))
		asked := m.End
		switch {
		case r.To == ToEarliest:
			asked = m.Start
		case r.To == ToTime && byTime[i] >= 0:
			asked = min(max(byTime[i], m.Start), m.End) // the log may have changed between the requests
		case r.To == ToOffset:
			asked = r.Offset
		case r.To == ToShift:
			asked = *m.Old + min(r.Shift, math.MaxInt64-*m.Old)
		}
		if m.New = min(max(asked, m.Start), m.End); m.New != asked {
			m.Asked = &asked
		}
		m.NewLag = m.End - m.New
	}
	return moves, nil
}

// boundedMoves returns a move for each partition, with the bounds of its partition but without offsets.
func boundedMoves(ctx context.Context, c relay.Caller, selected []selector.Partition) ([]Move, error) {
	starts, ends, err := selector.Bounds(ctx, c, selected)
	if err != nil {
		return nil, err
	}
	moves := make([]Move, len(selected))
	for i, p := range selected {
		moves[i] = Move{Topic: p.Topic, Partition: p.Partition, Start: starts[i], End: ends[i]}
	}
	return moves, nil
}

func outsideWarnings(moves []Move) []string {
	warnings, outside := []string{}, 0
	for _, m := range moves {
		if m.Asked == nil {
			continue
		}
		if outside++; outside <= maxWarnings {
			warnings = append(warnings, fmt.Sprintf("Offset %d is outside %s-%d, which goes from %d to %d; using %d.",
				*m.Asked, m.Topic, m.Partition, m.Start, m.End, m.New))
		}
	}
	if outside > maxWarnings {
		warnings = append(warnings, fmt.Sprintf("In all, %d offsets are outside their partitions.", outside))
	}
	return warnings
}
