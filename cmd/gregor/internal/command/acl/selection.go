package acl

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// resourceFlag describes the flag of one type of resource.
type resourceFlag struct {
	name, usage string
	// operations are those that some request needs on such a resource.
	operations string
}

func flagOf(t kmsg.ACLResourceType) resourceFlag {
	const configs = " describe-configs alter-configs"
	switch t {
	case kmsg.ACLResourceTypeTopic:
		return resourceFlag{"topic", "`name` of a topic", "read write create delete alter describe" + configs}
	case kmsg.ACLResourceTypeGroup:
		return resourceFlag{"group", "`id` of a group", "read delete describe" + configs}
	case kmsg.ACLResourceTypeCluster:
		return resourceFlag{"cluster", "the cluster", "create alter describe cluster-action idempotent-write" + configs}
	case kmsg.ACLResourceTypeTransactionalId:
		return resourceFlag{"transactional-id", "transactional `id` of a producer", "write describe two-phase-commit"}
	case kmsg.ACLResourceTypeDelegationToken:
		return resourceFlag{"delegation-token", "`id` of a delegation token", "describe"}
	}
	return resourceFlag{"token-owner", "`user` who owns delegation tokens", "create-tokens describe-tokens"}
}

// selection is the flags that say which ACLs a command is about.
type selection struct {
	users, hosts, operations []string
	names                    [kmsg.ACLResourceTypeUser + 1][]string
	cluster, prefix          bool
	producer, consumer       bool
	allow, deny              bool
}

// addQuestionFlags adds the flags that all commands have. Names are not split at commas, which those of certificates
// have.
func (s *selection) addQuestionFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&s.users, "user", nil, "`name` of a user, with or without User:")
	f.StringArrayVar(&s.operations, "operation", nil, "`name` of an operation, such as read, write or describe")
	for t := kmsg.ACLResourceTypeTopic; t <= kmsg.ACLResourceTypeUser; t++ {
		if flag := flagOf(t); t == kmsg.ACLResourceTypeCluster {
			f.BoolVar(&s.cluster, flag.name, false, flag.usage)
		} else {
			f.StringArrayVar(&s.names[t], flag.name, nil, flag.usage)
		}
	}
	f.StringArrayVar(&s.hosts, "host", nil, "IP `address` that the user connects from")
	f.BoolVar(&s.producer, "producer", false, "what a producer needs for --topic and any --transactional-id")
	f.BoolVar(&s.consumer, "consumer", false, "what a consumer needs for --topic and --group")
}

func (s *selection) addFlags(c *cobra.Command, denyUsage string) {
	s.addQuestionFlags(c)
	c.Flags().BoolVar(&s.prefix, "prefix", false, "the names of the resources are prefixes")
	c.Flags().BoolVar(&s.deny, "deny", false, denyUsage)
}

func (s *selection) addFilterFlags(c *cobra.Command) {
	s.addFlags(c, "only the ACLs that deny")
	c.Flags().BoolVar(&s.allow, "allow", false, "only the ACLs that allow")
	c.MarkFlagsMutuallyExclusive("allow", "deny")
}

func (s *selection) resources() (all []resource) {
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if s.cluster {
		all = append(all, resource{kmsg.ACLResourceTypeCluster, pattern, "kafka-cluster"})
	}
	if s.prefix {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	for t, names := range s.names {
		for _, name := range names {
			if kmsg.ACLResourceType(t) == kmsg.ACLResourceTypeUser && name != "*" {
				name = principalOf(name)
			}
			all = append(all, resource{kmsg.ACLResourceType(t), pattern, name})
		}
	}
	return all
}

func principalOf(user string) string { return "User:" + strings.TrimPrefix(user, "User:") }

// checkFlags rejects what is wrong for every command. An empty value, as from an unset variable, would match all ACLs.
func (s *selection) checkFlags() error {
	shortcut := s.producer || s.consumer
	switch {
	case slices.Contains(slices.Concat(s.users, s.hosts, slices.Concat(s.names[:]...)), ""):
		return errors.New("the name of a user, host or resource is empty")
	case shortcut && (s.deny || len(s.operations) > 0):
		return errors.New("--producer and --consumer stand for allowed operations; leave out --operation and --deny")
	case shortcut && len(s.names[kmsg.ACLResourceTypeTopic]) == 0:
		return errors.New("--producer and --consumer need --topic")
	case s.consumer && len(s.names[kmsg.ACLResourceTypeGroup]) == 0:
		return errors.New("--consumer needs --group; for a consumer without a group, use --operation read")
	}
	return nil
}

// operationsOn returns the operations that the flags name for a type of resource.
func (s *selection) operationsOn(t kmsg.ACLResourceType) (all []operation, err error) {
	var words []string
	for _, list := range s.operations { // not split by the flag, which would drop an empty value and so match everything
		words = append(words, strings.Split(list, ",")...)
	}
	if s.producer && t == kmsg.ACLResourceTypeTopic { // the same ACLs as kafka-acls.sh makes
		words = append(words, "write", "describe", "create")
	}
	if s.producer && t == kmsg.ACLResourceTypeTransactionalId {
		words = append(words, "write", "describe")
	}
	if s.consumer && t == kmsg.ACLResourceTypeTopic {
		words = append(words, "read", "describe")
	}
	if s.consumer && t == kmsg.ACLResourceTypeGroup {
		words = append(words, "read")
	}
	if len(words) == 0 && (s.producer || s.consumer) {
		return nil, fmt.Errorf("this shortcut has no use for --%s; add its ACLs with --operation", flagOf(t).name)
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
func (s *selection) combine(base rule) (all []rule, err error) {
	if err := s.checkFlags(); err != nil {
		return nil, err
	}
	var principals []string
	for _, user := range s.users {
		principals = append(principals, principalOf(user))
	}
	for _, on := range orOnly(s.resources(), base.resource) {
		operations, err := s.operationsOn(on.Type)
		if err != nil {
			return nil, err
		}
		for _, principal := range orOnly(principals, base.Principal) {
			for _, host := range orOnly(s.hosts, base.Host) {
				for _, o := range orOnly(operations, base.Operation) {
					all = append(all, rule{on, principal, host, o, base.Permission})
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

// rules returns the ACLs that the flags spell out completely.
func (s *selection) rules() ([]rule, error) {
	switch {
	case len(s.users) == 0:
		return nil, errors.New("--user is missing")
	case len(s.operations) == 0 && !s.producer && !s.consumer:
		return nil, errors.New("--operation, --producer or --consumer is missing")
	case len(s.resources()) == 0:
		return nil, errors.New("the resource is missing; name it with a flag such as --topic, --group or --cluster")
	}
	base := rule{Host: "*", Permission: kmsg.ACLPermissionTypeAllow}
	if s.deny {
		base.Permission = kmsg.ACLPermissionTypeDeny
	}
	rules, err := s.combine(base)
	for _, r := range rules {
		if err := r.checkUseful(); err != nil {
			return nil, err
		}
	}
	return rules, err
}

// hostCanMatch is false for a host name, which brokers store but do not resolve.
func (r rule) hostCanMatch() bool {
	_, addressErr := netip.ParseAddr(r.Host)
	_, rangeErr := netip.ParsePrefix(r.Host)
	return r.Host == "*" || addressErr == nil || rangeErr == nil
}

// checkUseful rejects the mistakes that Kafka stores as ACLs that never match.
func (r rule) checkUseful() error {
	flag := flagOf(r.Type)
	switch name := strings.TrimPrefix(r.Principal, "User:"); {
	case name == "" || strings.HasPrefix(strings.ToLower(name), "user:"):
		return fmt.Errorf("%q is not a user; write alice or User:alice", r.Principal)
	case !r.hostCanMatch() && strings.Contains(r.Host, "/"):
		return fmt.Errorf("--host %q is not a valid range; write it as in 10.0.0.0/8", r.Host)
	case r.Operation != allOperations && !slices.Contains(strings.Fields(flag.operations), r.Operation.word()):
		return fmt.Errorf("--operation %s does not apply to --%s; use all, %s",
			r.Operation.word(), flag.name, strings.ReplaceAll(flag.operations, " ", ", "))
	case strings.HasSuffix(r.Name, "*") && (r.Name != "*" || r.Pattern != kmsg.ACLResourcePatternTypeLiteral):
		return fmt.Errorf("--%s %q would not match as a wildcard; use '*' alone for all names, "+
			"or --prefix with the start of a name", flag.name, r.Name)
	}
	return nil
}

// filters returns the filters that the flags stand for. Without --prefix, a name is compared as byName says.
func (s *selection) filters(byName kmsg.ACLResourcePatternType) ([]rule, error) {
	base := rule{
		resource:  resource{Type: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny},
		Operation: anyOperation, Permission: kmsg.ACLPermissionTypeAny,
	}
	if s.prefix {
		base.Pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	if s.deny {
		base.Permission = kmsg.ACLPermissionTypeDeny
	} else if s.allow || s.producer || s.consumer {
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
