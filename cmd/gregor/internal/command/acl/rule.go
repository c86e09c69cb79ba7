package acl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

// operation is a kmsg.ACLOperation that also knows the name of twoPhaseCommit.
type operation kmsg.ACLOperation

const (
	anyOperation   = operation(kmsg.ACLOperationAny)
	allOperations  = operation(kmsg.ACLOperationAll)
	twoPhaseCommit = operation(15)
)

func (o operation) String() string {
	if o == twoPhaseCommit {
		return "TWO_PHASE_COMMIT"
	}
	return kmsg.ACLOperation(o).String()
}

// MarshalText implements encoding.TextMarshaler.
func (o operation) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// word returns the operation as --operation takes it.
func (o operation) word() string { return strings.ReplaceAll(strings.ToLower(o.String()), "_", "-") }

// parseOperation accepts describe-configs, DESCRIBE_CONFIGS and Kafka's DescribeConfigs.
func parseOperation(text string) (operation, error) {
	bare := strings.NewReplacer("-", "", "_", "")
	var words []string
	for o := allOperations; o <= twoPhaseCommit; o++ {
		if strings.EqualFold(bare.Replace(strings.TrimSpace(text)), bare.Replace(o.word())) {
			return o, nil
		}
		words = append(words, o.word())
	}
	return 0, fmt.Errorf("--operation %q is not known; use one of %s", text, strings.Join(words, ", "))
}

type resource struct {
	Type    kmsg.ACLResourceType        `json:"resource_type"`
	Pattern kmsg.ACLResourcePatternType `json:"pattern_type"`
	Name    string                      `json:"resource_name"`
}

// rule is an ACL. As a filter, its empty texts and the codes ANY match everything.
type rule struct {
	resource
	Principal  string                 `json:"principal"`
	Host       string                 `json:"host"`
	Operation  operation              `json:"operation"`
	Permission kmsg.ACLPermissionType `json:"permission"`
}

func (r rule) describeRequest() *kmsg.DescribeACLsRequest {
	orNull := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	return &kmsg.DescribeACLsRequest{
		ResourceType: r.Type, ResourcePatternType: r.Pattern, ResourceName: orNull(r.Name),
		Principal: orNull(r.Principal), Host: orNull(r.Host),
		Operation: kmsg.ACLOperation(r.Operation), PermissionType: r.Permission,
	}
}

// sorted sorts rules by principal and then by resource, and drops repetitions.
func sorted(rules []rule) []rule {
	slices.SortFunc(rules, func(a, b rule) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Permission, b.Permission),
			cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Host, b.Host))
	})
	return slices.Compact(rules)
}

func table(rules []rule) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "PATTERN", "NAME", "HOST")
		for _, r := range rules {
			p.Row(r.Principal, r.Permission, r.Operation, r.Type, r.Pattern, r.Name, r.Host)
		}
	}
}

// named returns the rules with Kafka's names in place of its codes.
func named(rules []rule) (acls []protocol.ACL) {
	for _, r := range rules {
		acls = append(acls, protocol.ACL{
			Permission: r.Permission.String(), Principal: r.Principal, Operation: r.Operation.String(), Host: r.Host,
			ResourceType: r.Type.String(), ResourceName: r.Name, PatternType: r.Pattern.String(),
		})
	}
	return acls
}
