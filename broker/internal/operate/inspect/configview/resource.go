package configview

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
)

// Resource is something that has settings.
type Resource struct {
	// Own is the source of the keys that the resource sets itself.
	Own Source

	kind   kmsg.ConfigResourceType
	name   string
	broker int32 // only for FromDynamicBroker
}

// Topic returns the resource of a topic.
func Topic(name string) Resource {
	return Resource{Own: FromTopic, kind: kmsg.ConfigResourceTypeTopic, name: name}
}

// Group returns the resource of a group, which need not exist.
func Group(id string) Resource {
	return Resource{Own: FromGroup, kind: kmsg.ConfigResourceTypeGroupConfig, name: id}
}

// Broker returns the resource of one broker.
func Broker(id int32) Resource {
	return Resource{Own: FromDynamicBroker, kind: kmsg.ConfigResourceTypeBroker, name: strconv.Itoa(int(id)), broker: id}
}

// Cluster returns the resource of the dynamic defaults of all brokers.
func Cluster() Resource {
	return Resource{Own: FromDynamicCluster, kind: kmsg.ConfigResourceTypeBroker}
}

// IsBroker reports whether the keys of the resource are those of brokers.
func (r Resource) IsBroker() bool { return r.kind == kmsg.ConfigResourceTypeBroker }

// server returns the broker that gets the requests about the resource.
func (r Resource) server(c relay.Caller, op kmsg.ACLOperation) (int32, error) {
	live := c.Cluster()
	if r.Own != FromDynamicBroker || r.broker == live.Self {
		return live.Self, nil
	}
	if err := c.Request().Check(op, api.Cluster()); err != nil || live.IsLive(r.broker) {
		return r.broker, err
	}
	return 0, kafkaerr.New(kerr.ResourceNotFound, "broker %d is not running; the running brokers are %v", r.broker, live.IDs())
}

// Describe returns the settings in effect. Those of the cluster are the keys that can be set for all brokers, with the
// values that this broker would have without dynamic settings of its own.
func (r Resource) Describe(ctx context.Context, c relay.Caller) (Settings, error) {
	broker, err := r.server(c, api.DescribeConfigs)
	if err != nil {
		return Settings{}, err
	}
	asked := r
	if r.Own == FromDynamicCluster {
		asked = Broker(broker)
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: asked.kind, ResourceName: asked.name}}
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	resp, err := relay.Send[*kmsg.DescribeConfigsResponse](ctx, c, broker, req)
	if err != nil {
		return Settings{}, err
	}
	if err := relay.ErrorOf(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage); err != nil {
		return Settings{}, err
	}
	var items []Setting
	for _, e := range resp.Resources[0].Configs {
		s := r.setting(e)
		if r.Own != FromDynamicCluster || s.Source == r.Own || !e.ReadOnly && !config.IsPerBroker(s.Name) {
			items = append(items, s)
		}
	}
	if r.Own == FromGroup {
		items = withUnlisted(items)
	}
	return NewSettings(broker, items), nil
}

// withUnlisted adds gregor's own group keys, which DescribeConfigs leaves out unless the group has set them.
func withUnlisted(items []Setting) []Setting {
	defaults, _, err := config.NewServer()
	if err != nil {
		return items
	}
	own := map[string]string{"gregor.share.backoff.ms": "", "gregor.share.backoff.max.ms": "", "gregor.warnings.enable": ""}
	for _, e := range defaults.DescribeGroup(own, slices.Collect(maps.Keys(own))) {
		if !slices.ContainsFunc(items, func(s Setting) bool { return s.Name == e.Name }) {
			items = append(items, Setting{
				Name: e.Name, Value: e.Synonyms[len(e.Synonyms)-1].Value, Type: e.Type.String(),
				Source: FromDefault, SourceKey: e.Name, Description: e.Documentation,
			})
		}
	}
	return items
}

type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym

func (r Resource) setting(e kmsg.DescribeConfigsResponseResourceConfig) Setting {
	s := Setting{
		Name: e.Name, Value: e.Value, Type: config.Type(e.ConfigType).String(), Sensitive: e.IsSensitive,
		Source: SourceOf(config.Source(e.Source)), SourceKey: e.Name,
	}
	if e.Documentation != nil {
		s.Description = *e.Documentation
	}
	// What is stronger than the resource, such as one broker's value for the cluster, is not the resource's value.
	chain := slices.DeleteFunc(e.ConfigSynonyms, func(other synonym) bool {
		return SourceOf(config.Source(other.Source)).rank() < r.Own.rank()
	})
	if s.Source.rank() < r.Own.rank() {
		s.Value, s.Source = nil, FromDefault
		if len(chain) > 0 && chain[0].Name == e.Name {
			s.Value, s.Source = chain[0].Value, SourceOf(config.Source(chain[0].Source))
		}
	} else if len(chain) > 0 {
		s.SourceKey = chain[0].Name
	}
	// Another broker key may have another unit, as log.retention.hours has.
	if s.Source == r.Own && len(chain) > 1 && (chain[1].Name == e.Name || !r.IsBroker()) {
		s.Inherited = chain[1].Value
	}
	// Keys with the prefix of a listener are described as read-only even if they were set at run time.
	s.ReadOnly = r.IsBroker() && e.ReadOnly && (config.IsFixed(e.Name) || s.Source.rank() > FromDynamicCluster.rank())
	return s
}

// Change sets the given keys, and resets those that are nil. It changes all of them or none. With dryRun it only
// validates them.
func (r Resource) Change(ctx context.Context, c relay.Caller, changes map[string]*string, dryRun bool) error {
	broker, err := r.server(c, api.AlterConfigs)
	if err != nil {
		return err
	}
	req := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: dryRun}
	req.Resources = append(req.Resources, admin.NewSettingsChange(r.kind, r.name, changes))
	resp, err := relay.Send[*kmsg.IncrementalAlterConfigsResponse](ctx, c, broker, req)
	if err != nil {
		return err
	}
	return relay.ErrorOf(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

// Consequences returns a sentence for each dangerous one among changes, which are as for [Resource.Change]. If they
// lower a retention, it also says what that deletes, and trim reports whether a trim would delete more. If they
// raise one, it says what becomes of the disks.
func (r Resource) Consequences(
	ctx context.Context, c relay.Caller, all Settings, changes map[string]*string,
) (sentences []string, trim bool) {
	current, next := map[string]string{}, maps.Clone(changes)
	for _, s := range all.Items {
		if s.Value != nil {
			current[s.Name] = *s.Value
		}
		switch value, changed := changes[s.Name]; {
		case !changed, value != nil:
		case s.Source == r.Own:
			next[s.Name] = s.Inherited
		default:
			next[s.Name] = s.Value
		}
	}
	found := consequence.OfSettings(admin.ScopeOf(r.kind), current, next)
	if change, ok := admin.LoweredRetention(r.kind, r.name, changes, found); ok {
		// A user without the right, or an invalid value, gets the error of the change itself.
		if effect, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.PreviewRetention, change); err == nil {
			found, trim = append(found, admin.RetentionConsequences(effect)...), effect.Older > 0
		}
	}
	if change, ok := admin.ChangedRetention(r.kind, r.name, changes); ok {
		clauses, _ := relay.Ask(ctx, c, c.Cluster().Self, diskapi.PreviewGrowth, change)
		found = append(found, admin.GrowthConsequences(clauses)...)
	}
	for _, one := range found {
		sentences = append(sentences, one.Sentence())
	}
	return sentences, trim
}

// Lookup is all.Find for a key that a user has named, which need not be listed. A broker key that nobody knows is
// sensitive, because it may be a password.
func (r Resource) Lookup(all Settings, key string) Setting {
	if s := all.Find(key); s.Name != "" {
		return s
	}
	s := Setting{Name: key, Source: FromDefault, Sensitive: r.IsBroker() || config.IsSecret(key)}
	if defaults, _, err := config.NewServer(); err == nil && r.IsBroker() {
		for _, e := range defaults.DescribeBroker([]string{key}) {
			s.Type, s.Description, s.Sensitive = e.Type.String(), e.Documentation, e.Sensitive
		}
	}
	return s
}

// Warning says why a key has no effect, or is empty. Only brokers accept such keys.
func (r Resource) Warning(key string) string {
	why := config.WithoutEffect(key)
	if why == "" || !r.IsBroker() {
		return ""
	}
	if admin.IsTopicKey(key) {
		why = "it is a setting of topics"
	}
	return key + " has no effect: " + why
}
