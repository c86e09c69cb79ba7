package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

func waitCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "wait",
		SuggestFor: []string{"verify", "throttle"},
		Short:      "Wait for the moves in progress, then remove their throttle",
		Long: `Follows the moves that are in progress, whichever tool started them. When none is
left, it removes the throttle from topics and brokers. With --throttle it first
sets a new rate.`,
		Example: `  gregor cluster wait
  gregor cluster wait --throttle 200MB`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var rate reassign.Rate
	addThrottleFlag(c, &rate)
	c.RunE = s.Run(func(ctx context.Context, _ []string) error { return wait(ctx, s, rate) })
	return c
}

func wait(ctx context.Context, s *admin.Session, rate reassign.Rate) error {
	moves, err := changes.MovesInProgress(ctx, s.Transport())
	if err != nil {
		return err
	}
	ctx, stop := s.UntilInterrupted()
	defer stop()
	dirs, err := reassign.FindDirMoves(ctx, s)
	if err != nil {
		return err
	}
	if err := dirs.Throttle(ctx, rate); err != nil {
		return err
	}
	if err := reassign.Throttle(ctx, s, rate, moves); err != nil {
		return err
	}
	if err := reassign.Wait(ctx, s, moves); err != nil {
		return err
	}
	result := struct {
		Moves           []placement.Move          `json:"moves"`
		DirMoves        []reassign.RunningDirMove `json:"log_dir_moves,omitempty"`
		ThrottleRemoved bool                      `json:"throttle_removed"`
	}{Moves: append([]placement.Move{}, moves...), DirMoves: dirs.Moves}
	if result.ThrottleRemoved, err = reassign.Unthrottle(ctx, s); err != nil {
		return err
	}
	removed, err := dirs.Finish(ctx)
	if err != nil {
		return err
	}
	result.ThrottleRemoved = result.ThrottleRemoved || removed
	return s.Print(result, func(p *terminal.Page) {
		if n := len(moves) + len(dirs.Moves); n == 0 {
			p.Linef("No moves are in progress.")
		} else {
			p.Linef("%s ended.", terminal.Count(n, "move"))
		}
		if result.ThrottleRemoved {
			p.Linef("Removed the throttle.")
		}
	})
}

func cancelCommand(s *admin.Session) *cobra.Command {
	return s.Destructive(&cobra.Command{
		Use:        "cancel [TOPIC...]",
		SuggestFor: []string{"abort", "stop"},
		Short:      "Cancel the moves in progress",
		Long: `Returns the partitions that are moving to their old replicas, and deletes what
was copied so far. Moves that have finished stay. When no move is left, it removes
the throttle. Automatic moves start again unless you run gregor cluster pause.`,
		Example: `  gregor cluster cancel
  gregor cluster cancel orders --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteTopics,
		RunE:              s.Run(func(ctx context.Context, names []string) error { return cancel(ctx, s, names) }),
	})
}

func cancel(ctx context.Context, s *admin.Session, names []string) error {
	c, err := topology.Load(ctx, s)
	if err != nil {
		return err
	}
	selected, err := selectTopics(ctx, s, c, names)
	if err != nil {
		return err
	}
	moves, err := changes.MovesInProgress(ctx, s.Transport())
	if err != nil {
		return err
	}
	moves = slices.DeleteFunc(moves, func(m placement.Move) bool { return !selected(m.Topic) })
	if moves, err = changes.PlanCancellation(ctx, s.Transport(), moves); err != nil {
		return err
	}
	dirs, err := reassign.FindDirMoves(ctx, s)
	if err != nil {
		return err
	}
	dirs.Moves = slices.DeleteFunc(dirs.Moves, func(m reassign.RunningDirMove) bool { return !selected(m.Topic) })
	var plan []any
	for _, m := range moves {
		plan = append(plan, m)
	}
	for _, m := range dirs.Moves {
		plan = append(plan, m)
	}
	change := admin.NothingToChange()
	change.Done = "No moves to cancel."
	if count := terminal.Count(len(plan), "move"); len(plan) > 0 {
		change = admin.Change{Plan: plan, Question: "Cancel " + count + "?", Done: "Cancelled " + count + "."}
		change.Show = func(p *terminal.Page) {
			p.Row("PARTITION", "FROM", "TO")
			showRows(p, moves, func(m placement.Move) placement.ID { return m.ID }, func(m placement.Move) {
				p.Row(m.ID, m.From, m.To)
			})
			showRows(p, dirs.Moves, func(m reassign.RunningDirMove) placement.ID { return m.ID }, func(m reassign.RunningDirMove) {
				p.Row(m.ID, fmt.Sprintf("%d:%s", m.Broker, m.From), fmt.Sprintf("%d:%s", m.Broker, m.To))
			})
		}
	}
	change.Long = true
	change.Apply = func(ctx context.Context) error {
		if err := reassign.Cancel(ctx, s, moves); err != nil {
			return err
		}
		if _, err := reassign.Unthrottle(ctx, s); err != nil {
			return err
		}
		if err := dirs.Cancel(ctx); err != nil {
			return err
		}
		_, err := dirs.Finish(ctx)
		return err
	}
	return s.Execute(ctx, change)
}
