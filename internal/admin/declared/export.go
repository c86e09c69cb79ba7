package declared

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/inventory"
	"gregor/internal/admin/queues"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/protocol/topickey"
)

// Export returns the state of a cluster as a file that an empty cluster accepts. The warnings name what it leaves out.
func Export(ctx context.Context, target Target) (file []byte, warnings []string, err error) {
	e := &exporter{Target: target, sections: map[string][]byte{}, omitted: map[string][]string{}}
	for _, read := range []step{
		e.readTopics, e.optional("ACLs", e.readACLs), e.readSchemas, e.optional("users", e.readUsers),
		e.optional("quotas", e.readQuotas), e.findOtherSettings,
	} {
		if err := read(ctx); err != nil {
			return nil, nil, err
		}
	}
	if e.sections["topics"] == nil { // an empty file would be refused
		e.sections["topics"] = []byte("topics: []\n")
	}
	for _, name := range []string{"topics", "queues", "schemas", "users", "acls", "quotas"} {
		file = append(file, e.sections[name]...)
	}
	if len(file) > maxFileBytes {
		e.warnf("the file has %d bytes, and apply reads at most %d from one; split it into several", len(file), maxFileBytes)
	}
	for _, what := range slices.Sorted(maps.Keys(e.omitted)) {
		e.warnf("left out %s: %s", what, strings.Join(e.omitted[what], ", "))
	}
	return file, append(e.warnings, inventory.Notices(inventory.StateFile)...), nil
}

type exporter struct {
	Target
	sections map[string][]byte   // as they are in the file, by their keys
	omitted  map[string][]string // names, by what has been left out of them
	warnings []string

	topics      map[string][]admin.Partition // all that the user may describe
	queueGroups map[string]bool
	rules       []acls.Rule
	authorizes  bool // the cluster has an authorizer
}

func (e *exporter) warnf(format string, args ...any) {
	e.warnings = append(e.warnings, fmt.Sprintf(format, args...))
}

// optional lets the export go on without what a hosted service withholds. A cluster that has stopped answering
// altogether still fails it.
func (e *exporter) optional(what string, read step) step {
	return func(ctx context.Context) error {
		err := read(ctx)
		if !admin.IsWithheld(err) {
			return err
		}
		e.warnf("left out any %s, because the cluster does not describe them: %v", what, err)
		_, err = e.Cluster.Request(ctx, admin.Target{}, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
		return err
	}
}

func (e *exporter) omit(what, name string) {
	e.omitted[what] = append(e.omitted[what], strconv.Quote(name))
}

// add drops the fields that are empty or false. It leaves out an entry that [Read] refuses, since one such entry would
// make the whole file useless.
func (e *exporter) add(section string, entry fields) (added bool) {
	entry = slices.DeleteFunc(entry, func(f field) bool {
		n := nodeOf(f.value)
		return f.value == false || n.Value == "" && len(n.Content) == 0
	})
	text, err := encode(fields{{section, []fields{entry}}})
	if err == nil {
		_, err = Read(bytes.NewReader(text), section, nil)
	}
	if err != nil {
		_, cause, _ := strings.Cut(err.Error(), ": ")
		e.warnf("left out %s %q from the %s, because a file cannot declare it: %s", entry[0].key, entry[0].value, section, cause)
		return false
	}
	if e.sections[section] != nil {
		_, text, _ = bytes.Cut(text, []byte("\n")) // the first entry has brought the section's key
	}
	e.sections[section] = append(e.sections[section], text...)
	return true
}

// isPassing reports whether a key records what is being done to a topic, which another cluster must not inherit.
func isPassing(key string) bool {
	return topickey.IsState(key) || key == admin.LeaderListKey || key == admin.FollowerListKey
}

func (e *exporter) readTopics(ctx context.Context) (err error) {
	if e.topics, err = admin.DescribeTopics(ctx, e.Cluster, admin.Target{}, nil); err != nil {
		return err
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(e.topics)), func(name string) bool {
		return e.topics[name][0].Internal || name == schemasTopic
	})
	settings, err := admin.DescribeSettings(ctx, e.Cluster, admin.Target{}, kmsg.ConfigResourceTypeTopic, names)
	if err != nil {
		return err
	}
	e.queueGroups = map[string]bool{}
	for _, name := range names {
		own := e.lastingSettings(name, settings[name])
		e.add("topics", fields{
			{"name", name}, {"partitions", len(e.topics[name])},
			{"replication-factor", admin.ReplicationFactor(e.topics[name])}, {"config", configOf(own)},
		})
		if err := e.readQueues(ctx, name, own[topickey.RetentionGroups]); err != nil {
			return err
		}
	}
	return nil
}

// lastingSettings returns the topic's own settings that another cluster should and can have.
func (e *exporter) lastingSettings(topic string, settings map[string]admin.Setting) map[string]string {
	own := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		switch s := settings[key]; {
		case !s.Own:
		case isPassing(key):
			e.omit("the setting "+key+" of the topics", topic)
		case key == deliverKey && s.Value != "" && e.topics[s.Value] == nil:
			e.omit("the setting "+key+", whose target is missing, of the topics", topic)
		default:
			own[key] = s.Value
		}
	}
	return own
}

// readQueues finds the queues of a dead-letter topic by the groups for whose replays its retention waits.
func (e *exporter) readQueues(ctx context.Context, letters, keptFor string) error {
	described := map[string]bool{}
	for _, holder := range admin.ListItems(keptFor) {
		rest, isReplay := strings.CutPrefix(holder, protocol.ReplayGroupPrefix)
		jobs, group, _ := strings.Cut(rest, ":")
		if !isReplay || e.topics[jobs] == nil {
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
		described[group], e.queueGroups[group] = true, true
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
		e.add("users", fields{{"name", name}, {"optional", true}})
		e.omit("the passwords of the users", name)
	}
	return err
}

func (e *exporter) readACLs(ctx context.Context) error {
	rules, err := acls.All(ctx, admin.To(e.Cluster, admin.AnyBroker))
	if errors.Is(err, acls.ErrNoAuthorizer) {
		return nil
	}
	e.rules, e.authorizes = rules, err == nil
	var grants []acls.Rule // without their operations
	operations := map[acls.Rule][]string{}
	for _, r := range rules {
		if !strings.HasPrefix(r.Principal, "User:") || !r.HostCanMatch() || r.CheckUseful() != nil {
			e.warnf("left out an ACL that a file cannot declare: %s %s", r.Principal, r.Describe())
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
	if all[quota.Entity{}] != nil {
		e.warnf("left out the quotas for an empty user name or client id, which a file cannot declare")
		delete(all, quota.Entity{})
	}
	byPath := func(a, b quota.Entity) int { return cmp.Compare(a.Path(), b.Path()) }
	for _, entity := range slices.SortedFunc(maps.Keys(all), byPath) {
		e.add("quotas", fields{
			{"user", entity.User}, {"client-id", entity.Client}, {"ip", entity.IP}, {"config", configOf(all[entity])},
		})
	}
	return err
}
