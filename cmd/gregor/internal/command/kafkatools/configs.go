package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
)

const configsFlags = connectionFlags + `describe alter all force entity-type* entity-name* entity-default add-config*
	delete-config* topic= broker= group= user= client= ip= broker-defaults user-defaults client-defaults ip-defaults`

// entity is something that has settings. With neither a name nor isDefault, it stands for all of its kind.
type entity struct {
	kind      string // in the singular
	name      string
	isDefault bool
}

func (e entity) isAll() bool { return e.name == "" && !e.isDefault }

// resource returns zeros for the kinds that have quotas.
func (e entity) resource() (kind kmsg.ConfigResourceType, own kmsg.ConfigSource) {
	switch {
	case e.kind == "topic":
		return kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig
	case e.kind == "group":
		return kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig
	case e.kind == "broker" && e.isDefault:
		return kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig
	case e.kind == "broker":
		return kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig
	}
	return 0, 0
}

func (e entity) hasQuotas() bool { return e.kind == "user" || e.kind == "client" || e.kind == "ip" }

func (c *call) configs(ctx context.Context) error {
	action, errAction := c.oneOf("describe", "alter")
	entities, errEntities := c.entities()
	if err := cmp.Or(errAction, errEntities, c.exclude("describe", "add-config", "delete-config")); err != nil {
		return err
	}
	return c.connected(ctx, func(ctx context.Context) error {
		switch {
		case action == "alter":
			return c.alterEntity(ctx, entities)
		case entities[0].hasQuotas():
			return c.describeClients(ctx, entities)
		}
		return c.describeResources(ctx, entities[0])
	})
}

// entities pairs the types with the names, in their order. Only a user and a client can be combined.
func (c *call) entities() ([]entity, error) {
	var entities, names, whole []entity
	for _, o := range c.options {
		kind, isDefault := strings.CutSuffix(o.name, "-defaults")
		// Kafka takes an empty name for the default. With --alter, it is more likely a variable that is not set.
		isDefault = isDefault || kind == "entity-default" || (o.value == "" && c.has("describe"))
		switch kind {
		case "entity-type":
			entities = append(entities, entity{kind: strings.TrimSuffix(o.value, "s")})
		case "entity-name", "entity-default":
			names = append(names, entity{name: o.value, isDefault: isDefault})
		case "topic", "broker", "group", "user", "client", "ip":
			whole = append(whole, entity{kind: kind, name: o.value, isDefault: isDefault})
		}
	}
	hasSpareName := len(names) > len(entities)
	for i := range min(len(names), len(entities)) {
		entities[i].name, entities[i].isDefault = names[i].name, names[i].isDefault
	}
	// Kafka's output names the first entity, and has a name before a default and a client before a user.
	slices.SortFunc(whole, func(a, b entity) int {
		return cmp.Or(cmp.Compare(min(len(b.name), 1), min(len(a.name), 1)), cmp.Compare(a.kind, b.kind))
	})
	entities = append(entities, whole...)
	has := func(kind string) bool {
		return slices.ContainsFunc(entities, func(e entity) bool { return e.kind == kind })
	}
	isPair := len(entities) == 2 && has("user") && has("client")
	if hasSpareName || (len(entities) != 1 && !isPair) {
		return nil, errors.New("give one --entity-type, or users and clients, and at most one --entity-name for each")
	}
	for _, e := range entities {
		switch resource, _ := e.resource(); {
		case resource == 0 && !e.hasQuotas():
			return nil, unsupportedError("--entity-type " + e.kind + "s")
		case e.isDefault && e.kind == "topic", e.name == "" && e.kind == "group", e.isAll() && c.has("alter"):
			return nil, fmt.Errorf("name the %s with --entity-name", e.kind)
		}
	}
	return entities, nil
}

// splitSettings splits "a=1,b=[x,y]" into "a=1" and "b=x,y". Its error has no value, since that may be a password.
func splitSettings(text string) (settings []string, err error) {
	for _, item := range regexp.MustCompile(`(?:\[[^\]]*\]|[^,])+`).FindAllString(text, -1) {
		key, value, ok := strings.Cut(item, "=")
		if !ok {
			return nil, errors.New("--add-config must have the form KEY=VALUE,KEY=[VALUE,VALUE]")
		}
		if value = strings.TrimSpace(value); strings.HasPrefix(value, "[") && strings.HasSuffix(value, "]") {
			value = strings.TrimSpace(value[1 : len(value)-1])
		}
		settings = append(settings, strings.TrimSpace(key)+"="+value)
	}
	return settings, nil
}

func (c *call) alterEntity(ctx context.Context, entities []entity) error {
	set, err := splitSettings(strings.Join(c.all("add-config"), ","))
	unset := strings.Fields(strings.ReplaceAll(strings.Join(c.all("delete-config"), " "), ",", " "))
	both := slices.IndexFunc(unset, func(key string) bool {
		return slices.ContainsFunc(set, func(setting string) bool { return strings.HasPrefix(setting, key+"=") })
	})
	e := entities[0]
	switch {
	case err != nil:
	case both >= 0:
		err = fmt.Errorf("%s is in both --add-config and --delete-config; choose one", unset[both])
	case len(set)+len(unset) == 0:
		err = errors.New("--alter needs --add-config or --delete-config")
	case e.hasQuotas():
		err = c.alterClients(ctx, entities, set, unset)
	default:
		err = c.alterResource(ctx, e, set, unset)
	}
	if err != nil {
		return err
	}
	if e.isDefault {
		c.printf("Completed updating default config for %ss in the cluster.\n", e.kind)
	} else {
		c.printf("Completed updating config for %s %s.\n", e.kind, e.name)
	}
	return nil
}

func (c *call) alterResource(ctx context.Context, e entity, set, unset []string) error {
	values, err := configs.Values(set, unset)
	if err != nil {
		return err
	}
	kind, _ := e.resource()
	update, err := configs.NewResource(kind, e.name).Prepare(ctx, c.Session, values)
	if err != nil {
		return err
	}
	for _, consequence := range update.Consequences {
		c.Warnf("%s", consequence.Text)
	}
	if err := update.Apply(ctx, c.Session); err != nil || values["advertised.listeners"] == nil {
		return err
	}
	return notifyTestcontainers()
}

// notifyTestcontainers logs the line for which Testcontainers for Rust waits after it has advertised the published
// port. The image's zookeeper-server-start copies the pipe to the container's log.
func notifyTestcontainers() error {
	const path = "/tmp/container-log"
	if info, _ := os.Lstat(path); info == nil || info.Mode()&os.ModeNamedPipe == 0 {
		return nil
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0) // O_WRONLY would wait for a reader
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(pipe, "for tools that wait for Kafka's log: Checking need to trigger auto leader balancing")
	return cmp.Or(err, pipe.Close())
}

func (c *call) describeResources(ctx context.Context, e entity) (err error) {
	if !e.isAll() {
		return c.describeResource(ctx, e)
	}
	if e.kind == "broker" {
		for _, b := range c.cluster.Brokers {
			err = errors.Join(err, c.describeResource(ctx, entity{kind: e.kind, name: fmt.Sprint(b.NodeID)}))
		}
		return errors.Join(err, c.describeResource(ctx, entity{kind: e.kind, isDefault: true}))
	}
	topics, err := c.matchTopics(ctx, ".*")
	for _, t := range topics {
		err = errors.Join(err, c.describeResource(ctx, entity{kind: e.kind, name: *t.Topic}))
	}
	return err
}

func (c *call) describeResource(ctx context.Context, e entity) error {
	kind, own := e.resource()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: e.name}}
	req.IncludeSynonyms = true
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return err
	}
	r, err := kadm.FirstE(resp.Resources, nil)
	switch err = cmp.Or(err, kerr.ErrorForCode(r.ErrorCode)); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		c.printf("The topic '%s' doesn't exist and doesn't have dynamic config.\n", e.name)
	case err != nil:
		return fmt.Errorf("%s %q: %w", e.kind, e.name, admin.BrokerError(err, valueOr(r.ErrorMessage, "")))
	case e.isDefault:
		c.printf("Default configs for %ss in the cluster are:\n", e.kind)
	case c.has("all"):
		c.printf("All configs for %s %s are:\n", e.kind, e.name)
	default:
		c.printf("Dynamic configs for %s %s are:\n", e.kind, e.name)
	}
	slices.SortFunc(r.Configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return cmp.Compare(a.Name, b.Name) })
	for _, setting := range r.Configs {
		if setting.Source != own && !c.has("all") {
			continue
		}
		var synonyms []string
		for _, s := range setting.ConfigSynonyms {
			source := s.Source.String()
			if s.Source == kmsg.ConfigSourceGroupConfig {
				source = "DYNAMIC_GROUP_CONFIG"
			}
			synonyms = append(synonyms, source+":"+s.Name+"="+valueOr(s.Value, "null"))
		}
		c.printf("  %s\n", terminal.Escape(fmt.Sprintf("%s=%s sensitive=%t synonyms={%s}",
			setting.Name, valueOr(setting.Value, "null"), setting.IsSensitive, strings.Join(synonyms, ", "))))
	}
	return nil
}
