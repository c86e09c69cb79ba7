package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config"
)

// hidden stands for the value of a secret.
const hidden = "(hidden)"

// Resource is something that has settings.
type Resource struct {
	kind kmsg.ConfigResourceType
	name string
}

// NewResource returns a topic, a group or a broker. A broker without a name stands for all brokers.
func NewResource(kind kmsg.ConfigResourceType, name string) Resource { return Resource{kind, name} }

// Topic returns the resource of a topic.
func Topic(name string) Resource { return Resource{kmsg.ConfigResourceTypeTopic, name} }

// Group returns the resource of a consumer or share group.
func Group(name string) Resource { return Resource{kmsg.ConfigResourceTypeGroupConfig, name} }

func oneBroker(id int32) Resource {
	return Resource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))}
}

func allBrokers() Resource { return Resource{kind: kmsg.ConfigResourceTypeBroker} }

func (r Resource) isBroker() bool { return r.kind == kmsg.ConfigResourceTypeBroker }

// String names the resource in messages.
func (r Resource) String() string {
	switch {
	case r.kind == kmsg.ConfigResourceTypeTopic:
		return fmt.Sprintf("topic %q", r.name)
	case r.kind == kmsg.ConfigResourceTypeGroupConfig:
		return fmt.Sprintf("group %q", r.name)
	case r == allBrokers():
		return "all brokers"
	}
	return "broker " + r.name
}

// Setting is the value that a key has, and where it was set.
type Setting struct {
	Key    string  `json:"key"`
	Value  *string `json:"value"`
	Source string  `json:"source"`

	secret     bool
	afterUnset *string // the value once the resource does not set the key; nil if that is not known
}

// ByKey returns the values of the settings that have one.
func ByKey(settings []Setting) map[string]string {
	values := make(map[string]string, len(settings))
	for _, s := range settings {
		if s.Value != nil {
			values[s.Key] = *s.Value
		}
	}
	return values
}

// IsDefault reports whether nobody has set the key.
func (s Setting) IsDefault() bool { return s.Source == "default" }

// Describe returns the settings in force, sorted by key. One broker answers for all brokers.
func (r Resource) Describe(ctx context.Context, s *admin.Session) ([]Setting, error) {
	asked := r
	if r == allBrokers() {
		broker, err := kadm.FirstE(s.Admin.ListBrokers(ctx))
		if err != nil {
			return nil, err
		}
		asked = oneBroker(broker.NodeID)
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: asked.kind, ResourceName: asked.name}}
	req.IncludeSynonyms = true
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return nil, err
	}
	settings := []Setting{}
	for _, resource := range resp.Resources {
		if err := asked.failure(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return nil, err
		}
		for _, c := range resource.Configs {
			setting := Setting{c.Name, c.Value, sourceName(c), c.IsSensitive || config.IsSecret(c.Name), r.afterUnset(c)}
			if setting.secret && !setting.IsDefault() {
				setting.Value = new(hidden)
			}
			settings = append(settings, setting)
		}
	}
	slices.SortFunc(settings, func(a, b Setting) int { return cmp.Compare(a.Key, b.Key) })
	return settings, nil
}

// ownSource returns the source of the keys that the resource sets itself.
func (r Resource) ownSource() kmsg.ConfigSource {
	switch {
	case r.kind == kmsg.ConfigResourceTypeTopic:
		return kmsg.ConfigSourceDynamicTopicConfig
	case r.kind == kmsg.ConfigResourceTypeGroupConfig:
		return kmsg.ConfigSourceGroupConfig
	case r == allBrokers():
		return kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	return kmsg.ConfigSourceDynamicBrokerConfig
}

func (r Resource) afterUnset(c kmsg.DescribeConfigsResponseResourceConfig) *string {
	chain := c.ConfigSynonyms
	own := slices.IndexFunc(chain, func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
		return s.Source == r.ownSource() && s.Name == c.Name
	})
	switch {
	case own < 0 && c.Source != r.ownSource():
		return c.Value
	case own < 0, own == len(chain)-1:
		return nil
	case r.isBroker() && chain[own+1].Name != c.Name: // it may have another unit, as log.retention.hours has
		return nil
	}
	return chain[own+1].Value
}

func sourceName(c kmsg.DescribeConfigsResponseResourceConfig) string {
	switch {
	case c.IsDefault, c.Source == kmsg.ConfigSourceDefaultConfig:
		return "default"
	case c.Source == kmsg.ConfigSourceDynamicTopicConfig:
		return "topic"
	case c.Source == kmsg.ConfigSourceGroupConfig:
		return "group"
	case c.Source == kmsg.ConfigSourceDynamicBrokerConfig:
		return "broker"
	case c.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "cluster"
	case c.Source == kmsg.ConfigSourceStaticBrokerConfig:
		return "static"
	}
	return "unknown"
}

// failure returns the error in a response, if there is one.
func (r Resource) failure(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%v: %w", r, admin.BrokerError(kerr.ErrorForCode(code), *cmp.Or(message, new(""))))
}

// ShowSettings prints a table of settings.
func ShowSettings(p *terminal.Page, settings []Setting) {
	p.Row("KEY", "SOURCE", "VALUE")
	for _, s := range settings {
		p.Row(s.Key, s.Source, s.Value)
	}
}

// find returns the setting of a key or, if there is none, a suggestion.
func find(settings []Setting, key string) (setting Setting, suggestion string, ok bool) {
	var keys []string
	for _, s := range settings {
		if s.Key == key {
			return s, "", true
		}
		keys = append(keys, s.Key)
	}
	return Setting{}, usage.Suggest(key, keys), false
}

// findGeneral returns the TLS setting that a key overrides for one of the broker's listeners. Brokers list such a key
// only once it is set.
func findGeneral(settings []Setting, key string) (setting Setting, ok bool) {
	rest, prefixed := strings.CutPrefix(key, "listener.name.")
	name, general, _ := strings.Cut(rest, ".")
	listeners, _, _ := find(settings, "listeners")
	exists := slices.ContainsFunc(strings.Split(*cmp.Or(listeners.Value, new("")), ","), func(listener string) bool {
		scheme, _, _ := strings.Cut(strings.TrimSpace(listener), "://")
		return strings.EqualFold(scheme, name)
	})
	// The console and the registry have listeners of their own.
	exists = exists || strings.EqualFold(name, "http") || strings.EqualFold(name, "registry")
	if !prefixed || !exists || !strings.HasPrefix(general, "ssl.") {
		return Setting{}, false
	}
	setting, _, ok = find(settings, general)
	return setting, ok
}
