package acl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/acls"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

var errNotGregor = advice.Errorf("only a gregor broker can answer this; with Apache Kafka, use %s and the broker's "+
	"kafka-authorizer.log", advice.Command("security acl list"))

// inquire asks one broker, and decodes its answer.
func inquire(ctx context.Context, s *admin.Session, broker int32, tag uint32, about acls.Rule, answer any) error {
	req := about.DescribeRequest()
	req.UnknownTags.Set(tag, []byte{0})
	resp, err := req.RequestWith(ctx, s.Client.Broker(int(broker)))
	if err == nil {
		err = acls.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return err
	}
	err = errNotGregor
	resp.UnknownTags.Each(func(t uint32, data []byte) {
		if t == tag {
			err = json.Unmarshal(data, answer)
		}
	})
	return err
}

func brokerIDs(ctx context.Context, s *admin.Session) ([]int32, error) {
	brokers, err := s.Admin.BrokerMetadata(ctx)
	return brokers.Brokers.NodeIDs(), err
}

type explanation struct {
	Principal    string               `json:"principal"`
	Operation    acls.Operation       `json:"operation"`
	ResourceType kmsg.ACLResourceType `json:"resource_type"`
	ResourceName string               `json:"resource_name"`
	Host         string               `json:"host,omitempty"`
	protocol.ACLVerdict
	Fix string `json:"fix,omitempty"`
}

func explainCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "explain",
		Short: "Say whether a user may do something, and why",
		Long: `Asks a gregor broker how it would decide, and shows the reason, the ACLs that almost
fit, and the command that would allow it. Without --host, only the ACLs for all hosts count.`,
		Example: `  gregor security acl explain --user alice --operation write --topic orders
  gregor security acl explain --user bob --consumer --topic orders --group billing --host 10.0.0.7`,
		Args: usage.Args,
	}
	var sel selection
	sel.addQuestionFlags(c)
	var questions []acls.Rule
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		questions, err = sel.Rules()
		if i := slices.IndexFunc(questions, func(q acls.Rule) bool { return !q.HostCanMatch() }); i >= 0 {
			return fmt.Errorf("--host %q would never match; give the IP address that the user connects from", questions[i].Host)
		}
		return err
	}
	c.RunE = s.Run(func(ctx context.Context, _ []string) error {
		all, err := explain(ctx, s, questions)
		if err != nil {
			return err
		}
		return s.Print(all, func(p *terminal.Page) {
			for _, e := range all {
				e.show(p)
			}
		})
	})
	return c
}

// explain asks the first broker that can answer.
func explain(ctx context.Context, s *admin.Session, questions []acls.Rule) (all []explanation, err error) {
	brokers, err := brokerIDs(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, q := range questions {
		if q.Host == "*" {
			q.Host = ""
		}
		e := explanation{Principal: q.Principal, Operation: q.Operation, ResourceType: q.Type, ResourceName: q.Name, Host: q.Host}
		for err = errNotGregor; len(brokers) > 0; brokers = brokers[1:] {
			if err = inquire(ctx, s, brokers[0], protocol.ExplainACLTag, q, &e.ACLVerdict); !errors.Is(err, errNotGregor) {
				break
			}
		}
		if err != nil {
			return nil, err
		}
		if !e.Allowed && !e.DeniedByACL {
			e.Fix = s.Advicef("%s", addCommandLine(q))
		}
		all = append(all, e)
	}
	return all, nil
}

func (e *explanation) show(p *terminal.Page) {
	outcome := "DENIED"
	if e.Allowed {
		outcome = "ALLOWED"
	}
	p.Linef("%s: %s %s on %s %s", outcome, e.Principal, e.Operation, e.ResourceType, e.ResourceName)
	p.Linef("  because %s", e.Reason)
	for _, miss := range e.NearMisses {
		if !e.Allowed || strings.HasPrefix(miss.ACL, kmsg.ACLPermissionTypeDeny.String()) {
			p.Linef("  does not fit: %s (%s)", miss.ACL, miss.Difference)
		}
	}
	if e.Fix != "" {
		p.Linef("  to allow it: %s", e.Fix)
	} else if e.DeniedByACL {
		p.Advicef("  no other ACL can override that one; remove it with %s",
			advice.Command("security acl delete", "--deny"))
	}
}

func addCommandLine(q acls.Rule) advice.Line {
	q.Pattern, q.Host = kmsg.ACLResourcePatternTypeLiteral, "*"
	return advice.Command("security acl create", q.Flags()...)
}

type denial struct {
	Broker int32 `json:"broker"`
	protocol.Denial
}

func deniedCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "denied",
		Short: "List what the brokers have recently denied",
		Long: `Lists denied operations with their reasons, the latest first. Each gregor broker remembers
up to 1,000 different ones until it stops.`,
		Example: `  gregor security acl denied
  gregor security acl denied --user alice`,
		Args: usage.Args,
	}
	user := c.Flags().String("user", "", "only the denials of the user with this `name`")
	c.RunE = s.Run(func(ctx context.Context, _ []string) error {
		denials, err := recentDenials(ctx, s)
		if err != nil {
			return err
		}
		denials = slices.DeleteFunc(denials, func(d denial) bool { return *user != "" && d.Principal != acls.PrincipalOf(*user) })
		return s.Print(denials, func(p *terminal.Page) {
			p.Row("AGE", "COUNT", "PRINCIPAL", "HOST", "CLIENT", "OPERATION", "RESOURCE", "NAME", "REASON")
			for _, d := range denials {
				p.Row(terminal.Age(d.Time.UnixMilli()), d.Count, d.Principal, d.Host, d.ClientID, d.Operation,
					d.ResourceType, d.ResourceName, d.Reason)
			}
		})
	})
	return c
}

// recentDenials asks every broker. It fails only if none answers, and otherwise warns of those that do not.
func recentDenials(ctx context.Context, s *admin.Session) ([]denial, error) {
	brokers, err := brokerIDs(ctx, s)
	if err != nil {
		return nil, err
	}
	// Apache Kafka ignores the tag and applies this filter, which selects nothing.
	nothing := acls.Rule{
		Resource: acls.Resource{
			Type: kmsg.ACLResourceTypeCluster, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "none",
		},
		Operation: acls.AnyOperation, Permission: kmsg.ACLPermissionTypeAny,
	}
	answers, errs := make([][]denial, len(brokers)), make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, id := range brokers {
		asking.Go(func() { errs[i] = inquire(ctx, s, id, protocol.DenialsTag, nothing, &answers[i]) })
	}
	asking.Wait()
	if !slices.Contains(errs, nil) {
		return nil, cmp.Or(cmp.Or(errs...), errNotGregor)
	}
	all := []denial{}
	for i, id := range brokers {
		if errs[i] != nil {
			s.Warnf("the denials of broker %d are missing: %v", id, errs[i])
		}
		for _, d := range answers[i] {
			d.Broker = id
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b denial) int { return b.Time.Compare(a.Time) })
	return all, nil
}
