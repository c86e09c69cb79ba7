package declared

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/schema/schemaclient"
)

// findOtherSettings names the topics that the user may not see, and the settings for which a file has no place. A
// failure does not fail the export, because the file is complete without them.
func (e *exporter) findOtherSettings(ctx context.Context) error {
	names, err := e.listResources(ctx)
	if err != nil {
		e.warnf("left out any settings of brokers and groups; they cannot be listed: %v", err)
		if e.authorizes {
			e.warnf("left out any topics that you may not describe; export as a user with DESCRIBE on all topics")
		}
		return nil
	}
	for _, topic := range names[kmsg.ConfigResourceTypeTopic] {
		if e.topics[topic] == nil && e.authorizes {
			e.omit("the topics that you may not describe", topic)
		}
	}
	for _, name := range names[kmsg.ConfigResourceTypeClientMetrics] {
		e.omit("the subscriptions to client metrics", name)
	}
	e.omitSettings(ctx, admin.Target{}, kmsg.ConfigResourceTypeGroupConfig, names[kmsg.ConfigResourceTypeGroupConfig])
	e.omitSettings(ctx, admin.Target{}, kmsg.ConfigResourceTypeBroker, []string{""})
	for _, name := range names[kmsg.ConfigResourceTypeBroker] {
		id, _ := strconv.ParseInt(name, 10, 32)
		owner := admin.Target{Role: admin.Owner, Broker: int32(id)}
		e.omitSettings(ctx, owner, kmsg.ConfigResourceTypeBroker, []string{name})
	}
	return nil
}

// listResources returns what has settings. Unlike Metadata, it includes the topics that the user may not describe.
func (e *exporter) listResources(ctx context.Context) (map[kmsg.ConfigResourceType][]string, error) {
	resp, err := kmsg.NewPtrListConfigResourcesRequest().RequestWith(ctx, admin.To(e.Cluster, admin.AnyBroker))
	if err == nil {
		err = admin.ResponseError(resp.ErrorCode, nil)
	}
	if err == nil && resp.Version == 0 {
		err = errors.New("that takes Apache Kafka 4.1")
	}
	if err != nil {
		return nil, err
	}
	names := map[kmsg.ConfigResourceType][]string{}
	for _, r := range resp.ConfigResources {
		kind := kmsg.ConfigResourceType(r.Type)
		names[kind] = append(names[kind], r.Name)
	}
	for _, list := range names {
		slices.Sort(list)
	}
	return names, nil
}

// omitSettings names the keys that groups or brokers have been given at run time. The broker "" is all of them.
func (e *exporter) omitSettings(ctx context.Context, from admin.Target, kind kmsg.ConfigResourceType, names []string) {
	all, err := admin.DescribeSettings(ctx, e.Cluster, from, kind, names)
	if err != nil {
		e.warnf("left out settings that cannot be read: %v", err)
	}
	for _, name := range names {
		for _, key := range slices.Sorted(maps.Keys(all[name])) {
			switch s := all[name][key]; {
			case kind == kmsg.ConfigResourceTypeBroker && name == "":
				e.omit("the settings of all brokers", key)
			case !s.Own:
			case kind == kmsg.ConfigResourceTypeBroker:
				e.omit("the settings of broker "+name, key)
			case !e.queueGroups[name] || !queues.Sets(key, s.Value):
				e.omit("the setting "+key+" of the groups", name)
			}
		}
	}
}

// findHiddenSubjects warns if the registry refuses to show some subject. It lists only those that the user may read,
// so this asks for a name that no ACL has, and for the names that are denied to somebody.
func (e *exporter) findHiddenSubjects(ctx context.Context, registry schemaclient.Client) {
	if !e.authorizes {
		return
	}
	names := []string{"export-" + strings.ToLower(rand.Text())}
	for _, r := range e.rules {
		if r.Permission == kmsg.ACLPermissionTypeDeny && r.Type == kmsg.ACLResourceTypeTopic {
			names = append(names, r.Name+"-value")
		}
	}
	for _, name := range slices.Compact(names) {
		_, err := registry.SubjectVersions(ctx, name)
		if refusal, ok := errors.AsType[*schemaclient.Refusal](schemaclient.Plain(err)); ok &&
			refusal.Status == http.StatusForbidden {
			e.warnf("left out any subjects that you may not describe; export as a user with DESCRIBE on all topics")
			return
		}
	}
}
