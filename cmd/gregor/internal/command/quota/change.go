package quota

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/limits/quota"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// difference is the change of one quota. Old or New is nil where there is no quota.
type difference struct {
	Entity owner    `json:"entity"`
	Key    string   `json:"key"`
	Old    *float64 `json:"old"`
	New    *float64 `json:"new"`
}

func keys() (names []string) {
	for kind := quota.Produce; kind <= quota.Connection; kind++ {
		names = append(names, kind.String())
	}
	return names
}

func kindOf(key string) (quota.Kind, error) {
	kind, ok := quota.KindOf(key)
	if !ok {
		return 0, fmt.Errorf("there is no quota %q%s", key,
			cmp.Or(usage.Suggest(key, keys()), "; use "+strings.Join(keys(), ", ")))
	}
	return kind, nil
}

func setCommand(s *admin.Session) *cobra.Command {
	c := s.Destructive(&cobra.Command{
		Use:        "set KEY=VALUE...",
		Aliases:    []string{"create"},
		SuggestFor: []string{"add", "alter"},
		Short:      "Set quotas",
		Long:       "Sets quotas, and keeps the others of the entity. gregor security quota --help lists the keys.",
		Example: `  gregor security quota set --user alice producer_byte_rate=10MiB
  gregor security quota set --user alice --default client-id request_percentage=50
  gregor security quota set --default ip connection_creation_rate=20 --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	})
	selected := addSelection(c)
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		values, err := parseValues(args)
		if err != nil {
			return err
		}
		entity, old, err := selected.current(ctx, s)
		if err != nil {
			return err
		}
		var plan []difference
		for _, key := range slices.Sorted(maps.Keys(values)) {
			plan = append(plan, difference{ownerOf(entity), key, old[key], values[key]})
		}
		return execute(ctx, s, entity, plan, "Set %s?", "Set %s.")
	})
	return c
}

func parseValues(args []string) (map[string]*float64, error) {
	texts, err := configs.Values(args, nil)
	if err != nil {
		return nil, err
	}
	values := map[string]*float64{}
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		kind, err := kindOf(key)
		if err != nil {
			return nil, err
		}
		value, err := changes.ParseQuota(kind, *texts[key])
		if err != nil {
			return nil, err
		}
		values[key] = &value
	}
	return values, nil
}

func removeCommand(s *admin.Session) *cobra.Command {
	c := s.Destructive(&cobra.Command{
		Use:     "delete [KEY...]",
		Aliases: []string{"remove", "rm"},
		Short:   "Delete the named quotas of an entity, or all of them",
		Example: `  gregor security quota delete --user alice producer_byte_rate
  gregor security quota delete --default ip --if-exists`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.FixedCompletions(keys(), cobra.ShellCompDirectiveNoFileComp),
	})
	selected := addSelection(c)
	ifExists := c.Flags().Bool("if-exists", false, "succeed if a quota is not set")
	c.RunE = s.Run(func(ctx context.Context, names []string) error {
		entity, old, err := selected.current(ctx, s)
		if err != nil {
			return err
		}
		if len(old) == 0 && !*ifExists {
			return advice.Errorf("%v has no quotas of its own; %s shows those that are set",
				entity, advice.Command("security quota list"))
		}
		if len(names) == 0 {
			names = slices.Collect(maps.Keys(old))
		}
		var plan []difference
		for _, key := range admin.Unique(names) {
			switch _, unknown := kindOf(key); {
			case old[key] != nil:
				plan = append(plan, difference{ownerOf(entity), key, old[key], nil})
			case unknown != nil:
				return unknown
			case !*ifExists:
				return advice.Errorf("%s is not set for %v; %s shows the quotas",
					key, entity, advice.Command("security quota list"))
			}
		}
		return execute(ctx, s, entity, plan, "Remove %s?", "Removed %s.")
	})
	return c
}

// current returns the entity that the flags must name, and its quotas by key.
func (s *selection) current(ctx context.Context, session *admin.Session) (kadm.ClientQuotaEntity, map[string]*float64, error) {
	entity, err := s.required()
	if err != nil {
		return nil, nil, err
	}
	limits, err := describe(ctx, session, entity, true)
	values := map[string]*float64{}
	for _, l := range limits {
		values[l.Key] = &l.Value
	}
	return entity, values, err
}

// execute has the broker validate a plan, and carries it out. prompt and done have a verb for the number of quotas.
func execute(
	ctx context.Context, s *admin.Session, entity kadm.ClientQuotaEntity, plan []difference, prompt, done string,
) error {
	if len(plan) == 0 {
		return s.Execute(ctx, admin.NothingToChange())
	}
	request := []kadm.AlterClientQuotaEntry{{Entity: entity}}
	for _, d := range plan {
		request[0].Ops = append(request[0].Ops,
			kadm.AlterClientQuotaOp{Key: d.Key, Value: *cmp.Or(d.New, new(0.0)), Remove: d.New == nil})
	}
	if err := failure(s.Admin.ValidateAlterClientQuotas(ctx, request)); err != nil {
		return err
	}
	var verdict protocol.AccessVerdict
	if plan[0].New != nil { // a plan only sets, or only removes
		names := ownerOf(entity).cells()
		change := protocol.AccessChange{SetQuota: &protocol.QuotaEntity{User: names[0], Client: names[1], IP: names[2]}}
		verdict, _ = question.JudgeAccess(ctx, s, change, false) // the nodes are exempt from quotas
	}
	count := terminal.Count(len(plan), "quota")
	return s.Execute(ctx, admin.Change{
		Plan: plan,
		Show: func(p *terminal.Page) {
			p.Row("USER", "CLIENT-ID", "IP", "KEY", "OLD", "NEW")
			for _, d := range plan {
				names := d.Entity.cells()
				p.Row(names[0], names[1], names[2], d.Key, number(d.Old), number(d.New))
			}
		},
		Warnings: verdict.Warnings,
		Question: fmt.Sprintf(prompt, count),
		Apply:    func(ctx context.Context) error { return failure(s.Admin.AlterClientQuotas(ctx, request)) },
		Done:     fmt.Sprintf(done, count),
	})
}

func failure(results kadm.AlteredClientQuotas, err error) error {
	result, err := kadm.FirstE(results, err)
	if err != nil || errors.Is(result.Err, kerr.ClusterAuthorizationFailed) {
		return explainRequest(cmp.Or(err, result.Err), "alter-configs")
	}
	return admin.BrokerError(result.Err, result.ErrMessage)
}
