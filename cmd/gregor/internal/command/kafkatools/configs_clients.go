package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/quota"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
)

// quotaType returns the protocol's name for the kind, which is also the flag of gregor security quota.
func (e entity) quotaType() string { return strings.Replace(e.kind, "client", "client-id", 1) }

// mechanismOf takes KEY or KEY=VALUE, and returns 0 for a quota.
func mechanismOf(setting string) kadm.ScramMechanism {
	key, _, _ := strings.Cut(setting, "=")
	return map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}[key]
}

// alterClients changes either quotas or SCRAM credentials.
func (c *call) alterClients(ctx context.Context, entities []entity, set, unset []string) error {
	quotas := slices.DeleteFunc(slices.Concat(set, unset), func(s string) bool { return mechanismOf(s) != 0 })
	if e := entities[0]; len(quotas) < len(set)+len(unset) {
		if len(quotas) > 0 || len(entities) > 1 || e.kind != "user" || e.isDefault {
			return errors.New("SCRAM credentials belong to one named user; change quotas with a separate command")
		}
		return c.alterCredentials(ctx, e.name, set, unset)
	}
	var flags []string
	for _, e := range entities {
		if e.isDefault {
			flags = append(flags, "--default", e.quotaType())
		} else {
			flags = append(flags, "--"+e.quotaType(), e.name)
		}
	}
	flags = append(flags, "--")
	var err error
	if len(set) > 0 {
		err = c.gregor(quota.Command, new(any), "set", slices.Concat(flags, set)...)
	}
	if err == nil && len(unset) > 0 {
		err = c.gregor(quota.Command, new(any), "delete", slices.Concat(flags, unset)...)
	}
	return err
}

// alterCredentials keeps the user's other mechanism, which gregor security user create would remove. Like Kafka's
// tool, it does not compare passwords, so setting one ends no session.
func (c *call) alterCredentials(ctx context.Context, user string, set, unset []string) error {
	var upserts []changes.Password
	form := regexp.MustCompile(`^[^=]*=(?:iterations=(\d{1,9}),)?password=(.+)$`)
	for _, setting := range set {
		match := form.FindStringSubmatch(setting)
		if match == nil {
			return fmt.Errorf("%v must be [password=PASSWORD] or [iterations=N,password=PASSWORD]", mechanismOf(setting))
		}
		iterations, _ := strconv.Atoi(cmp.Or(match[1], "4096"))
		upserts = append(upserts, changes.Password{
			User: user, Mechanism: int8(mechanismOf(setting)), Iterations: int32(iterations), Password: match[2],
		})
	}
	var deletions []changes.Credential
	for _, key := range unset {
		deletions = append(deletions, changes.Credential{Name: user, Mechanism: int8(mechanismOf(key))})
	}
	return changes.AlterUsers(ctx, c.Client, nil, upserts, deletions)
}

func (c *call) describeClients(ctx context.Context, entities []entity) error {
	var filter []kadm.DescribeClientQuotaComponent
	for _, e := range entities {
		component := kadm.DescribeClientQuotaComponent{Type: e.quotaType(), MatchType: kmsg.QuotasMatchTypeAny}
		if e.isDefault {
			component.MatchType = kmsg.QuotasMatchTypeDefault
		} else if e.name != "" {
			component.MatchType, component.MatchName = kmsg.QuotasMatchTypeExact, &e.name
		}
		filter = append(filter, component)
	}
	quotas, err := c.Admin.DescribeClientQuotas(ctx, true, filter)
	for _, q := range quotas {
		c.printf("%s\n", terminal.Escape(formatQuota(q)))
	}
	e := entities[0]
	if err != nil || len(entities) > 1 || e.kind != "user" || e.isDefault {
		return err
	}
	var names []string
	if !e.isAll() {
		names = []string{e.name}
	}
	users, err := c.Admin.DescribeUserSCRAMs(ctx, names...)
	for _, u := range users.Sorted() {
		var credentials []string
		for _, info := range u.CredInfos {
			credentials = append(credentials, fmt.Sprintf("%v=iterations=%d", info.Mechanism, info.Iterations))
		}
		if u.Err == nil {
			c.printf("SCRAM credential configs for user-principal '%s' are %s\n",
				terminal.Escape(u.User), strings.Join(credentials, ", "))
		} else if !errors.Is(u.Err, kerr.ResourceNotFound) {
			err = errors.Join(err, admin.BrokerError(u.Err, u.ErrMessage))
		}
	}
	return err
}

func formatQuota(q kadm.DescribedClientQuota) string {
	var owners, values []string
	slices.SortFunc(q.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return cmp.Compare(b.Type, a.Type) })
	for _, e := range q.Entity {
		kind := strings.Replace(e.Type, "user", "user-principal", 1)
		if e.Name == nil {
			owners = append(owners, "the default "+kind)
		} else {
			owners = append(owners, kind+" '"+*e.Name+"'")
		}
	}
	for _, v := range q.Values {
		number := strconv.FormatFloat(v.Value, 'f', -1, 64)
		if !strings.Contains(number, ".") {
			number += ".0"
		}
		values = append(values, v.Key+"="+number)
	}
	slices.Sort(values)
	return "Quota configs for " + strings.Join(owners, ", ") + " are " + strings.Join(values, ", ")
}
