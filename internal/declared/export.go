package declared

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"gregor/broker/quota"
	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol"
)

// Export returns the state of a cluster as a file, without passwords. The warnings name what a file cannot say.
func Export(ctx context.Context, target Target) (file []byte, warnings []string, err error) {
	e := &exporter{Target: target, sections: map[string][]fields{}}
	for _, read := range []step{e.readTopics, e.readSchemas, e.readUsers, e.readACLs, e.readQuotas} {
		if err := read(ctx); err != nil {
			return nil, nil, err
		}
	}
	var root fields
	for _, name := range []string{"topics", "queues", "schemas", "users", "acls", "quotas"} {
		if entries := e.sections[name]; len(entries) > 0 || name == "topics" {
			root = append(root, field{name, entries})
		}
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(nodeOf(root)); err != nil {
		return nil, nil, err
	}
	err = encoder.Close()
	return out.Bytes(), e.warnings, err
}

type exporter struct {
	Target
	sections map[string][]fields
	warnings []string
}

// fields is a map that keeps its order.
type fields []field

type field struct {
	key   string
	value any
}

// add leaves out the fields that are empty or false.
func (e *exporter) add(section string, entry fields) {
	e.sections[section] = append(e.sections[section], slices.DeleteFunc(entry, func(f field) bool {
		n := nodeOf(f.value)
		return f.value == false || n.Value == "" && len(n.Content) == 0
	}))
}

func nodeOf(value any) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	switch value := value.(type) {
	case fields:
		n.Kind = yaml.MappingNode
		for _, f := range value {
			n.Content = append(n.Content, nodeOf(f.key), nodeOf(f.value))
		}
	case []fields:
		for _, entry := range value {
			n.Content = append(n.Content, nodeOf(entry))
		}
	case []string:
		n.Style = yaml.FlowStyle
		for _, text := range value {
			n.Content = append(n.Content, nodeOf(text))
		}
	case string:
		n.SetString(value)
		if strings.TrimLeft(value, " \t\n") != value { // the library would indent such a block wrongly
			n.Style = yaml.DoubleQuotedStyle
		}
	default:
		n.Kind, n.Value = yaml.ScalarNode, fmt.Sprint(value)
	}
	return n
}

func configOf(values map[string]string) (config fields) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		config = append(config, field{key, values[key]})
	}
	return config
}

// isPassing reports whether a key records what is being done to a topic, which another cluster must not inherit.
func isPassing(key string) bool {
	return strings.HasPrefix(key, mirrorKey) || slices.Contains([]string{
		restoringKey, "gregor.write.enabled", "gregor.read.enabled", admin.LeaderListKey, admin.FollowerListKey,
	}, key)
}

func (e *exporter) readTopics(ctx context.Context) error {
	topics, err := admin.DescribeTopics(ctx, e.Cluster, admin.Target{}, nil)
	if err != nil {
		return err
	}
	maps.DeleteFunc(topics, func(name string, all []admin.Partition) bool { return all[0].Internal || name == schemasTopic })
	names := slices.Sorted(maps.Keys(topics))
	settings, err := admin.DescribeSettings(ctx, e.Cluster, admin.Target{}, kmsg.ConfigResourceTypeTopic, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		own := map[string]string{}
		for key, s := range settings[name] {
			if s.Own && !isPassing(key) {
				own[key] = s.Value
			}
		}
		e.add("topics", fields{
			{"name", name}, {"partitions", len(topics[name])},
			{"replication-factor", admin.ReplicationFactor(topics[name])}, {"config", configOf(own)},
		})
		if err := e.readQueues(ctx, name, own[admin.RetentionGroupsKey], topics); err != nil {
			return err
		}
	}
	return nil
}

// readQueues finds the queues of a dead-letter topic by the groups for whose replays its retention waits.
func (e *exporter) readQueues(ctx context.Context, letters, keptFor string, topics map[string][]admin.Partition) error {
	described := map[string]bool{}
	for _, holder := range admin.ListItems(keptFor) {
		rest, isReplay := strings.CutPrefix(holder, protocol.ReplayGroupPrefix)
		jobs, group, _ := strings.Cut(rest, ":")
		if !isReplay || topics[jobs] == nil {
			continue
		}
		settings, err := queues.ReadGroup(ctx, e.Cluster, group)
		if err != nil {
			return err
		}
		if settings[queues.DeadLetterTopicKey].Value != letters {
			continue
		}
		maps.DeleteFunc(settings, func(_ string, s admin.Setting) bool { return !s.Own || described[group] })
		described[group] = true
		e.add("queues", fields{
			{"name", jobs}, {"group", group}, {"dead-letter-topic", settings[queues.DeadLetterTopicKey].Value},
			{"deliveries", settings[queues.DeliveriesKey].Value}, {"lock", durationOf(settings[queues.LockKey])},
			{"backoff", durationOf(settings[queues.BackoffKey])}, {"max-backoff", durationOf(settings[queues.MaxBackoffKey])},
		})
	}
	return nil
}

func durationOf(millis admin.Setting) string {
	d, err := time.ParseDuration(millis.Value + "ms")
	if err != nil {
		return ""
	}
	return d.String()
}

func (e *exporter) readUsers(ctx context.Context) error {
	names, err := listUsers(ctx, e.Cluster)
	for _, name := range names {
		e.add("users", fields{{"name", name}})
	}
	return err
}

func (e *exporter) readACLs(ctx context.Context) error {
	rules, err := listACLs(ctx, e.Cluster)
	if errors.Is(err, acls.ErrNoAuthorizer) {
		return nil
	}
	var grants []acls.Rule // without their operations
	operations := map[acls.Rule][]string{}
	for _, r := range rules {
		if !strings.HasPrefix(r.Principal, "User:") || !r.HostCanMatch() || r.CheckUseful() != nil {
			e.warnings = append(e.warnings,
				fmt.Sprintf("left out an ACL that a file cannot declare: %s %s", r.Principal, describeACL(r)))
			continue
		}
		word := r.Operation.Word()
		r.Operation = acls.AnyOperation
		if operations[r] == nil {
			grants = append(grants, r)
		}
		operations[r] = append(operations[r], word)
	}
	for _, r := range grants {
		resource := field{acls.FlagOf(r.Type).Name, nameOf(r.Name)}
		if r.Type == kmsg.ACLResourceTypeCluster {
			resource.value = true
		}
		e.add("acls", fields{
			{"user", nameOf(strings.TrimPrefix(r.Principal, "User:"))}, {"operation", operations[r]}, resource,
			{"prefix", r.Pattern == kmsg.ACLResourcePatternTypePrefixed}, {"host", strings.TrimPrefix(r.Host, "*")},
			{"deny", r.Permission == kmsg.ACLPermissionTypeDeny},
		})
	}
	return err
}

// nameOf returns a name in the form that entry.names takes.
func nameOf(name string) any {
	if looksLikeList(name) {
		return []string{name}
	}
	return name
}

func (e *exporter) readQuotas(ctx context.Context) error {
	all, err := listQuotas(ctx, e.Cluster)
	byPath := func(a, b quota.Entity) int { return cmp.Compare(a.Path(), b.Path()) }
	for _, entity := range slices.SortedFunc(maps.Keys(all), byPath) {
		e.add("quotas", fields{
			{"user", entity.User}, {"client-id", entity.Client}, {"ip", entity.IP}, {"config", configOf(all[entity])},
		})
	}
	return err
}
