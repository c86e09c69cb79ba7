package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// itemsPerRequest keeps a decision within --timeout, although each item needs a sync.
const itemsPerRequest = 200

// chosen is an item with the one choice that is made for it.
type chosen struct {
	protocol.RepairItem
	Choice protocol.RepairChoice `json:"choice"`
}

func (r *repairer) choose(ctx context.Context, l *listing, name string) error {
	plan, err := l.plan(name)
	if err != nil {
		return err
	}
	if skipped := len(l.Items) - len(plan); skipped > 0 {
		r.Warnf("%s without the choice %s will stay as they are", terminal.Count(skipped, "item"), name)
	}
	if left := l.Omitted + l.Hidden; left > 0 && r.filter.ID == "" {
		r.Warnf("%s cannot be listed now, and will stay as they are; see %s",
			terminal.Count(left, "item"), advice.Command("repair"))
	}
	switch {
	case len(plan) == 0 && (l.incomplete() != nil || name == protocol.PrintChoice):
	case len(plan) == 0:
		err = r.Execute(ctx, admin.NothingToChange())
	case name == protocol.PrintChoice && r.node != nil:
		err = r.printOffline(plan)
	case name == protocol.PrintChoice:
		err = r.print(plan)
	case name == electChoice:
		err = r.elect(ctx, l, plan)
	default:
		err = r.Execute(ctx, r.change(plan))
	}
	if r.filter.ID == "" {
		err = errors.Join(err, l.incomplete())
	}
	return err
}

// plan returns the items that have a choice. It fails if there are items, but none has it.
func (l *listing) plan(name string) (plan []chosen, _ error) {
	others := map[string]bool{}
	for _, item := range l.Items {
		for _, c := range item.Choices {
			if c.Name == name {
				plan = append(plan, chosen{item, c})
			} else if c.Name != "" {
				others[terminal.Escape(c.Name)] = true
			}
		}
	}
	switch {
	case len(plan) > 0 || len(l.Items) == 0:
		return plan, nil
	case len(others) == 0:
		return nil, advice.Errorf("%q is not a choice here, and no command can help yet; see %s",
			name, advice.Command("repair"))
	}
	return nil, fmt.Errorf("%q is not a choice here; choose %s",
		name, strings.Join(slices.Sorted(maps.Keys(others)), " or "))
}

func (r *repairer) elect(ctx context.Context, l *listing, plan []chosen) error {
	var partitions []topology.Partition
	for _, one := range plan {
		partitions = append(partitions, l.offline[one.ID])
	}
	return cluster.ElectUnclean(ctx, r.Session, l.cluster, partitions)
}

func (r *repairer) change(plan []chosen) admin.Change {
	name, items := plan[0].Choice.Name, terminal.Count(len(plan), "item")
	change := admin.Change{
		Plan: plan,
		Show: func(p *terminal.Page) {
			for i := range plan {
				showItem(p, &plan[i].RepairItem)
				p.Linef("  %s: %s", name, plan[i].Choice.Effect)
				p.Linef("")
			}
		},
		Question: fmt.Sprintf("Choose %s for %s?", name, items),
		Apply:    func(ctx context.Context) error { return r.decide(ctx, distinctActions(plan)) },
		Long:     true,
		Done:     "Done for " + items + ".",
	}
	if operation, dangerous := operationOf(&plan[0]); dangerous {
		change.Consequences = admin.Consequences(operation)
	}
	if r.node != nil {
		change.Apply = func(ctx context.Context) error { return r.decideOffline(ctx, plan) }
		change.Long = false
	}
	if name == "salvage" {
		change.Done = r.Advicef("Restart the broker of each item with a clean stop. Then run %s again.",
			advice.Command("repair"))
	}
	return change
}

func operationOf(one *chosen) (_ consequence.Operation, dangerous bool) {
	switch one.Choice.Name {
	case "trim":
		return consequence.TrimTopic, true
	case "delete":
		return consequence.DeleteSetAside, true
	}
	return consequence.AcceptMissing, one.Kind == problem.MissingOffsets.Name && one.Choice.Name != "salvage"
}

// distinctActions leaves out the items that an earlier one settles. A trim applies to all replicas of its partition.
func distinctActions(plan []chosen) []chosen {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(plan), func(one chosen) bool {
		if one.Choice.Name != "trim" || one.Partition == nil {
			return false
		}
		action := fmt.Sprintf("%s-%d: %s", one.Topic, *one.Partition, one.Choice.Effect)
		repeated := seen[action]
		seen[action] = true
		return repeated
	})
}

// decide goes on after a failure, since the items do not depend on each other.
func (r *repairer) decide(ctx context.Context, plan []chosen) error {
	byBroker := map[int32][]string{}
	for _, one := range plan {
		if one.Broker != nil {
			byBroker[*one.Broker] = append(byBroker[*one.Broker], one.ID)
		}
	}
	var errs []error
	done := 0
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		for ids := range slices.Chunk(byBroker[broker], itemsPerRequest) {
			var failures []protocol.RepairFailure
			d := protocol.RepairDecision{Kind: plan[0].Kind, IDs: ids, Choice: plan[0].Choice.Name}
			if err := ask(ctx, r.Session, broker, protocol.DecideRepair, d, &failures); err != nil {
				errs = append(errs, fmt.Errorf("broker %d: %w (the change may still take effect)",
					broker, r.Connection.Explain(err)))
				break
			}
			done += len(ids) - len(failures)
			for _, f := range failures {
				errs = append(errs, fmt.Errorf("item %s on broker %d: %s",
					terminal.Escape(f.ID), broker, terminal.Escape(f.Error)))
			}
		}
	}
	if done == len(plan) {
		return nil
	}
	summary := advice.Errorf("done for %d of %s; see what is left with %s",
		done, terminal.Count(len(plan), "item"), advice.Command("repair"))
	return errors.Join(errors.Join(errs[:min(len(errs), shownOfKind)]...), summary)
}
