package acls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// Operation is a kmsg.ACLOperation that also knows the name of twoPhaseCommit.
type Operation kmsg.ACLOperation

const (
	// AnyOperation matches every operation in a filter.
	AnyOperation   = Operation(kmsg.ACLOperationAny)
	allOperations  = Operation(kmsg.ACLOperationAll)
	twoPhaseCommit = Operation(15)
)

func (o Operation) String() string {
	if o == twoPhaseCommit {
		return "TWO_PHASE_COMMIT"
	}
	return kmsg.ACLOperation(o).String()
}

// MarshalText implements encoding.TextMarshaler.
func (o Operation) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// Word returns the operation as --operation takes it.
func (o Operation) Word() string { return strings.ReplaceAll(strings.ToLower(o.String()), "_", "-") }

// parseOperation accepts describe-configs, DESCRIBE_CONFIGS and Kafka's DescribeConfigs.
func parseOperation(text string) (Operation, error) {
	bare := strings.NewReplacer("-", "", "_", "")
	var words []string
	for o := allOperations; o <= twoPhaseCommit; o++ {
		if strings.EqualFold(bare.Replace(strings.TrimSpace(text)), bare.Replace(o.Word())) {
			return o, nil
		}
		words = append(words, o.Word())
	}
	return 0, fmt.Errorf("--operation %q is not known; use one of %s", text, strings.Join(words, ", "))
}

// Resource is what a rule applies to.
type Resource struct {
	Type    kmsg.ACLResourceType        `json:"resource_type"`
	Pattern kmsg.ACLResourcePatternType `json:"pattern_type"`
	Name    string                      `json:"resource_name"`
}

// Rule is an ACL. As a filter, its empty texts and the codes ANY match everything.
type Rule struct {
	Resource
	Principal  string                 `json:"principal"`
	Host       string                 `json:"host"`
	Operation  Operation              `json:"operation"`
	Permission kmsg.ACLPermissionType `json:"permission"`
}

// Allows is false for a denial.
func (r Rule) Allows() bool { return r.Permission == kmsg.ACLPermissionTypeAllow }

// Describe leaves out the principal.
func (r Rule) Describe() string {
	return fmt.Sprintf("%v %v on %v %v %s from %s", r.Permission, r.Operation, r.Pattern, r.Type, r.Name, r.Host)
}

// Flags returns the arguments of gregor security acl create and delete for exactly this rule.
func (r Rule) Flags() []any {
	flags := []any{
		"--user", strings.TrimPrefix(r.Principal, "User:"), "--operation", r.Operation.Word(), "--" + FlagOf(r.Type).Name,
	}
	if r.Type != kmsg.ACLResourceTypeCluster {
		flags = append(flags, r.Name)
	}
	if r.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		flags = append(flags, "--prefix")
	}
	if r.Host != "" && r.Host != "*" {
		flags = append(flags, "--host", r.Host)
	}
	if r.Permission == kmsg.ACLPermissionTypeDeny {
		flags = append(flags, "--deny")
	}
	return flags
}

// DescribeRequest asks for the ACLs that match r as a filter.
func (r Rule) DescribeRequest() *kmsg.DescribeACLsRequest {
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
func sorted(rules []Rule) []Rule {
	slices.SortFunc(rules, func(a, b Rule) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Permission, b.Permission),
			cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Host, b.Host))
	})
	return slices.Compact(rules)
}

// Named returns the rules with Kafka's names in place of its codes.
func Named(rules []Rule) (acls []protocol.ACL) {
	for _, r := range rules {
		acls = append(acls, protocol.ACL{
			Permission: r.Permission.String(), Principal: r.Principal, Operation: r.Operation.String(), Host: r.Host,
			ResourceType: r.Type.String(), ResourceName: r.Name, PatternType: r.Pattern.String(),
		})
	}
	return acls
}
