package acl

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"gregor/broker/internal/core/api"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Values of the protocol, under shorter names than kmsg has for them.
const (
	Literal  = kmsg.ACLResourcePatternTypeLiteral
	Prefixed = kmsg.ACLResourcePatternTypePrefixed
	Allow    = kmsg.ACLPermissionTypeAllow
	Deny     = kmsg.ACLPermissionTypeDeny
)

const (
	// Wildcard is the literal name that stands for every resource of a type, and the host that stands for every host.
	Wildcard = "*"
	// Everyone is the principal that stands for every principal, also an anonymous one.
	Everyone = "User:*"

	clusterName = "kafka-cluster"
)

// Principal is an identity, such as User:alice.
type Principal struct{ Type, Name string }

// ParsePrincipal splits text at its first colon. The name may hold more of them.
func ParsePrincipal(text string) (p Principal, ok bool) {
	p.Type, p.Name, ok = strings.Cut(text, ":")
	return p, ok
}

func (p Principal) String() string { return p.Type + ":" + p.Name }

func everyone() Principal { return Principal{"User", Wildcard} }

// Pattern selects resources of one type by their name or by a prefix of it.
type Pattern struct {
	Type kmsg.ACLResourceType
	Kind kmsg.ACLResourcePatternType // Literal or Prefixed
	Name string
}

// Covers reports whether the rules of p apply to the resource of p's type that has this name.
func (p Pattern) Covers(name string) bool {
	if p.Kind == Prefixed {
		return strings.HasPrefix(name, p.Name)
	}
	return p.Name == name || p.Name == Wildcard
}

func (p Pattern) String() string {
	if p.Kind == Prefixed {
		return fmt.Sprintf("%s prefix %s", p.Type, p.Name)
	}
	return fmt.Sprintf("%s %s", p.Type, p.Name)
}

// Entry allows or denies one operation to a principal that connects from a host.
type Entry struct {
	Principal  string
	Host       string // an address, a range such as 10.0.0.0/8, or Wildcard
	Operation  kmsg.ACLOperation
	Permission kmsg.ACLPermissionType
}

// Rule is what Kafka calls an ACL binding.
type Rule struct {
	Pattern
	Entry
}

func (r Rule) String() string {
	return fmt.Sprintf("%s %s %s on %s from host %s",
		r.Permission, r.Principal, api.OperationName(r.Operation), r.Pattern, r.Host)
}

// CheckForm returns an error for a rule that has no meaning at all, in this broker or in Kafka.
func (r Rule) CheckForm() error {
	switch {
	case !isResourceType(r.Type):
		return fmt.Errorf("invalid resource type %s (%d); name the type of the resource", r.Type, r.Type)
	case r.Kind != Literal && r.Kind != Prefixed:
		return fmt.Errorf("invalid pattern type %s (%d); use LITERAL or PREFIXED", r.Kind, r.Kind)
	case r.Name == "":
		return errors.New("the resource name is empty; use * for all resources of a type")
	case !isOperation(r.Operation):
		return fmt.Errorf("invalid operation %s (%d); name one operation, or ALL", r.Operation, r.Operation)
	case r.Permission != Allow && r.Permission != Deny:
		return fmt.Errorf("invalid permission type %s (%d); use ALLOW or DENY", r.Permission, r.Permission)
	case !strings.Contains(r.Principal, ":"):
		return fmt.Errorf("principal %.200q has no type; write User:%.200s", r.Principal, r.Principal)
	}
	return nil
}

// Check returns an error for a rule that must not be created. A host name passes, as in Kafka, although it never
// matches; see Flaw.
func (r Rule) Check() error {
	if err := r.CheckForm(); err != nil {
		return err
	}
	if r.Type == kmsg.ACLResourceTypeCluster && r.Name != clusterName {
		return fmt.Errorf("the only valid name for the CLUSTER resource is %s, not %.200q", clusterName, r.Name)
	}
	if _, ok := parseHost(r.Host); !ok && strings.Contains(r.Host, "/") {
		return fmt.Errorf("host %.200q is not a valid range; write it as in 10.0.0.0/8", r.Host)
	}
	return nil
}

// Flaw says why a rule of a valid form can never match, or is empty.
func (r Rule) Flaw() string {
	if _, ok := parseHost(r.Host); !ok {
		return "its host is not an IP address, a range or *, and names are not resolved"
	}
	if !strings.HasPrefix(r.Principal, "User:") {
		return "the type of every principal is User, with a capital U"
	}
	if r.Operation != kmsg.ACLOperationAll && operationsOn(r.Type)&(1<<r.Operation) == 0 {
		return "no request needs this operation on this type of resource"
	}
	return ""
}

func isResourceType(t kmsg.ACLResourceType) bool {
	return kmsg.ACLResourceTypeTopic <= t && t <= kmsg.ACLResourceTypeUser
}

func isOperation(op kmsg.ACLOperation) bool {
	return kmsg.ACLOperationAll <= op && op <= api.TwoPhaseCommit
}

// operationsOn returns the operations that some request needs on a type of resource, one bit for each.
func operationsOn(t kmsg.ACLResourceType) uint32 {
	const (
		describe   = 1 << kmsg.ACLOperationDescribe
		configs    = 1<<kmsg.ACLOperationDescribeConfigs | 1<<kmsg.ACLOperationAlterConfigs
		administer = 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationAlter | 1<<kmsg.ACLOperationDelete
	)
	switch t {
	case kmsg.ACLResourceTypeTopic:
		return describe | configs | administer | 1<<kmsg.ACLOperationRead | 1<<kmsg.ACLOperationWrite
	case kmsg.ACLResourceTypeGroup:
		return describe | configs | 1<<kmsg.ACLOperationRead | 1<<kmsg.ACLOperationDelete
	case kmsg.ACLResourceTypeCluster:
		return describe | configs | administer | 1<<kmsg.ACLOperationClusterAction | 1<<kmsg.ACLOperationIdempotentWrite
	case kmsg.ACLResourceTypeTransactionalId:
		return describe | 1<<kmsg.ACLOperationWrite | 1<<api.TwoPhaseCommit
	case kmsg.ACLResourceTypeUser:
		return 1<<kmsg.ACLOperationCreateTokens | 1<<kmsg.ACLOperationDescribeTokens
	}
	return describe
}

// parseHost returns the addresses of an entry's host. The zero prefix stands for all of them.
func parseHost(host string) (_ netip.Prefix, ok bool) {
	if host == Wildcard {
		return netip.Prefix{}, true
	}
	if address, err := netip.ParseAddr(host); err == nil {
		address = plain(address)
		return netip.PrefixFrom(address, address.BitLen()), true
	}
	hosts, err := netip.ParsePrefix(host)
	if mapped := hosts.Bits() - 96; mapped >= 0 && hosts.Addr().Is4In6() {
		hosts = netip.PrefixFrom(hosts.Addr().Unmap(), mapped)
	}
	return hosts.Masked(), err == nil
}

// JavaHost spells a single address as Java does, because Kafka compares it as text. It returns any other host as it is,
// and reports whether that is a range.
func JavaHost(host string) (_ string, isRange bool) {
	hosts, ok := parseHost(host)
	switch {
	case !ok || host == Wildcard || strings.Contains(host, "%"): // Java adds the zone too
		return host, false
	case !hosts.IsSingleIP():
		return host, true
	case hosts.Addr().Is4():
		return hosts.Addr().String(), false
	}
	groups := strings.Split(hosts.Addr().StringExpanded(), ":")
	for i, group := range groups {
		groups[i] = cmp.Or(strings.TrimLeft(group, "0"), "0")
	}
	return strings.Join(groups, ":"), false
}

// plain returns an address as it is compared: a dual-stack socket reports IPv4 clients as ::ffff:a.b.c.d.
func plain(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }
