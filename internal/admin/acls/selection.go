package acls

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResourceFlag describes the flag of one type of resource.
type ResourceFlag struct {
	Name, Usage string
	// operations are those that some request needs on such a resource.
	operations string
}

// FlagOf returns the flag of a type of resource.
func FlagOf(t kmsg.ACLResourceType) ResourceFlag {
	const configs = " describe-configs alter-configs"
	switch t {
	case kmsg.ACLResourceTypeTopic:
		return ResourceFlag{"topic", "`name` of a topic", "read write create delete alter describe" + configs}
	case kmsg.ACLResourceTypeGroup:
		return ResourceFlag{"group", "`id` of a group", "read delete describe" + configs}
	case kmsg.ACLResourceTypeCluster:
		return ResourceFlag{"cluster", "the cluster", "create alter describe cluster-action idempotent-write" + configs}
	case kmsg.ACLResourceTypeTransactionalId:
		return ResourceFlag{"transactional-id", "transactional `id` of a producer", "write describe two-phase-commit"}
	case kmsg.ACLResourceTypeDelegationToken:
		return ResourceFlag{"delegation-token", "`id` of a delegation token", "describe"}
	}
	return ResourceFlag{"token-owner", "`user` who owns delegation tokens", "create-tokens describe-tokens"}
}

// Selection says which ACLs a command or an entry of a file is about.
type Selection struct {
	Users, Hosts, Operations []string
	Names                    [kmsg.ACLResourceTypeUser + 1][]string
	Cluster, Prefix          bool
	Producer, Consumer       bool
	Allow, Deny              bool
}

// Resources returns the resources that s names.
func (s *Selection) Resources() (all []Resource) {
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if s.Cluster {
		all = append(all, Resource{kmsg.ACLResourceTypeCluster, pattern, "kafka-cluster"})
	}
	if s.Prefix {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	for t, names := range s.Names {
		for _, name := range names {
			if kmsg.ACLResourceType(t) == kmsg.ACLResourceTypeUser && name != "*" {
				name = PrincipalOf(name)
			}
			all = append(all, Resource{kmsg.ACLResourceType(t), pattern, name})
		}
	}
	return all
}

// PrincipalOf takes a name with or without User:.
func PrincipalOf(user string) string { return "User:" + strings.TrimPrefix(user, "User:") }

// checkFlags rejects what is wrong for every command. An empty value, as from an unset variable, would match all ACLs.
func (s *Selection) checkFlags() error {
	shortcut := s.Producer || s.Consumer
	switch {
	case slices.Contains(slices.Concat(s.Users, s.Hosts, slices.Concat(s.Names[:]...)), ""):
		return errors.New("the name of a user, host or resource is empty")
	case shortcut && (s.Deny || len(s.Operations) > 0):
		return errors.New("--producer and --consumer stand for allowed operations; leave out --operation and --deny")
	case shortcut && len(s.Names[kmsg.ACLResourceTypeTopic]) == 0:
		return errors.New("--producer and --consumer need --topic")
	case s.Consumer && len(s.Names[kmsg.ACLResourceTypeGroup]) == 0:
		return errors.New("--consumer needs --group; for a consumer without a group, use --operation read")
	}
	return nil
}

// operationsOn returns the operations that the flags name for a type of resource.
func (s *Selection) operationsOn(t kmsg.ACLResourceType) (all []Operation, err error) {
	var words []string
	for _, list := range s.Operations { // not split by the flag, which would drop an empty value and so match everything
		words = append(words, strings.Split(list, ",")...)
	}
	if s.Producer && t == kmsg.ACLResourceTypeTopic { // the same ACLs as kafka-acls.sh makes
		words = append(words, "write", "describe", "create")
	}
	if s.Producer && t == kmsg.ACLResourceTypeTransactionalId {
		words = append(words, "write", "describe")
	}
	if s.Consumer && t == kmsg.ACLResourceTypeTopic {
		words = append(words, "read", "describe")
	}
	if s.Consumer && t == kmsg.ACLResourceTypeGroup {
		words = append(words, "read")
	}
	if len(words) == 0 && (s.Producer || s.Consumer) {
		return nil, fmt.Errorf("this shortcut has no use for --%s; add its ACLs with --operation", FlagOf(t).Name)
	}
	for _, word := range words {
		o, err := parseOperation(word)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// combine returns base with each combination of the flags' values. Where a flag is not given, base keeps its own.
func (s *Selection) combine(base Rule) (all []Rule, err error) {
	if err := s.checkFlags(); err != nil {
		return nil, err
	}
	var principals []string
	for _, user := range s.Users {
		principals = append(principals, PrincipalOf(user))
	}
	for _, on := range orOnly(s.Resources(), base.Resource) {
		operations, err := s.operationsOn(on.Type)
		if err != nil {
			return nil, err
		}
		for _, principal := range orOnly(principals, base.Principal) {
			for _, host := range orOnly(s.Hosts, base.Host) {
				for _, o := range orOnly(operations, base.Operation) {
					all = append(all, Rule{on, principal, host, o, base.Permission})
				}
			}
		}
	}
	return sorted(all), nil
}

func orOnly[T any](values []T, fallback T) []T {
	if len(values) == 0 {
		return []T{fallback}
	}
	return values
}

// Rules returns the ACLs that the flags spell out completely.
func (s *Selection) Rules() ([]Rule, error) {
	switch {
	case len(s.Users) == 0:
		return nil, errors.New("--user is missing")
	case len(s.Operations) == 0 && !s.Producer && !s.Consumer:
		return nil, errors.New("--operation, --producer or --consumer is missing")
	case len(s.Resources()) == 0:
		return nil, errors.New("the resource is missing; name it with a flag such as --topic, --group or --cluster")
	}
	base := Rule{Host: "*", Permission: kmsg.ACLPermissionTypeAllow}
	if s.Deny {
		base.Permission = kmsg.ACLPermissionTypeDeny
	}
	rules, err := s.combine(base)
	for _, r := range rules {
		if err := r.CheckUseful(); err != nil {
			return nil, err
		}
	}
	return rules, err
}

// HostCanMatch is false for a host name, which brokers store but do not resolve.
func (r Rule) HostCanMatch() bool {
	_, addressErr := netip.ParseAddr(r.Host)
	_, rangeErr := netip.ParsePrefix(r.Host)
	return r.Host == "*" || addressErr == nil || rangeErr == nil
}

// CheckUseful rejects the mistakes that Kafka stores as ACLs that never match.
func (r Rule) CheckUseful() error {
	flag := FlagOf(r.Type)
	switch name := strings.TrimPrefix(r.Principal, "User:"); {
	case name == "" || strings.HasPrefix(strings.ToLower(name), "user:"):
		return fmt.Errorf("%q is not a user; write alice or User:alice", r.Principal)
	case !r.HostCanMatch() && strings.Contains(r.Host, "/"):
		return fmt.Errorf("--host %q is not a valid range; write it as in 10.0.0.0/8", r.Host)
	case r.Operation != allOperations && !slices.Contains(strings.Fields(flag.operations), r.Operation.Word()):
		return fmt.Errorf("--operation %s does not apply to --%s; use all, %s",
			r.Operation.Word(), flag.Name, strings.ReplaceAll(flag.operations, " ", ", "))
	case strings.HasSuffix(r.Name, "*") && (r.Name != "*" || r.Pattern != kmsg.ACLResourcePatternTypeLiteral):
		return fmt.Errorf("--%s %q would not match as a wildcard; use '*' alone for all names, "+
			"or --prefix with the start of a name", flag.Name, r.Name)
	}
	return nil
}

// Filters returns the filters that the flags stand for. Without --prefix, a name is compared as byName says.
func (s *Selection) Filters(byName kmsg.ACLResourcePatternType) ([]Rule, error) {
	base := Rule{
		Resource:  Resource{Type: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny},
		Operation: AnyOperation, Permission: kmsg.ACLPermissionTypeAny,
	}
	if s.Prefix {
		base.Pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	if s.Deny {
		base.Permission = kmsg.ACLPermissionTypeDeny
	} else if s.Allow || s.Producer || s.Consumer {
		base.Permission = kmsg.ACLPermissionTypeAllow
	}
	filters, err := s.combine(base)
	for i := range filters {
		if filters[i].Pattern == kmsg.ACLResourcePatternTypeLiteral {
			filters[i].Pattern = byName
		}
	}
	return filters, err
}
