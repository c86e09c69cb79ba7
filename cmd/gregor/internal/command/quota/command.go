package quota

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Command returns "gregor security quota".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:     "quota",
		Aliases: []string{"quotas"},
		Short:   "List, set and delete the quotas of clients",
		Long: `A quota limits a user, a client ID, both together or an IP address, on each broker.

  producer_byte_rate        bytes written per second, such as 10MiB
  consumer_byte_rate        bytes read per second
  request_percentage        time spent on requests, in percent of one thread
  controller_mutation_rate  partitions created or deleted per second
  connection_creation_rate  new connections per second; the only key for --ip`,
	}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, listCommand(s), setCommand(s), removeCommand(s))
}

// limit is one quota of one entity.
type limit struct {
	Entity owner   `json:"entity"`
	Key    string  `json:"key"`
	Value  float64 `json:"value"`
}

func listCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls", "describe"},
		Short:   "List all quotas, or those that are set for a user, client ID or address",
		Example: `  gregor security quota list
  gregor security quota list --user alice`,
		Args: usage.Args,
	}
	selected := addSelection(c)
	c.RunE = s.Run(func(ctx context.Context, _ []string) error {
		entity, err := selected.entity()
		if err != nil {
			return err
		}
		limits, err := describe(ctx, s, entity, false)
		if err != nil {
			return err
		}
		return s.Print(limits, func(p *terminal.Page) {
			p.Row("USER", "CLIENT-ID", "IP", "KEY", "VALUE")
			for _, l := range limits {
				names := l.Entity.cells()
				p.Row(names[0], names[1], names[2], l.Key, number(&l.Value))
			}
		})
	})
	return c
}

// describe returns the sorted quotas of an entity. Unless strict, it adds those of entities with further components.
func describe(ctx context.Context, s *admin.Session, entity kadm.ClientQuotaEntity, strict bool) ([]limit, error) {
	described, err := s.Admin.DescribeClientQuotas(ctx, strict, filter(entity))
	if detailed, ok := errors.AsType[*kadm.ErrAndMessage](err); ok {
		err = admin.BrokerError(detailed.Err, detailed.ErrMessage)
	}
	if err != nil {
		return nil, explainRequest(err, "describe-configs")
	}
	limits := []limit{}
	for _, d := range described {
		for _, v := range d.Values {
			limits = append(limits, limit{ownerOf(d.Entity), v.Key, v.Value})
		}
	}
	slices.SortFunc(limits, func(a, b limit) int {
		return cmp.Or(slices.Compare(a.Entity.cells(), b.Entity.cells()), cmp.Compare(a.Key, b.Key))
	})
	return limits, nil
}

func explainRequest(err error, operation string) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("this needs the permission %s on the cluster; connect as a super user (%s)",
			operation, kerr.ClusterAuthorizationFailed.Message)
	}
	return admin.Unsupported(err, "managing quotas", "2.6")
}

// number writes a value without an exponent, and nil as "".
func number(value *float64) string {
	if value == nil {
		return ""
	}
	return strconv.FormatFloat(*value, 'f', -1, 64)
}
