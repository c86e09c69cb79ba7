package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
	"gregor/internal/limits/units"
)

// Difference is the change of one key. New is nil if the key goes back to the value that it inherits.
type Difference struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

// ShowDifferences prints a table of differences.
func ShowDifferences(p *terminal.Page, differences []Difference) {
	p.Row("KEY", "OLD", "NEW")
	for _, d := range differences {
		p.Row(d.Key, d.Old, cmp.Or(d.New, new("(inherited)")))
	}
}

// Update is a change of settings that the broker has validated.
type Update struct {
	// Differences are for display: secrets are hidden.
	Differences  []Difference
	Consequences []consequence.Consequence

	resource Resource
	values   map[string]*string
}

// Values turns KEY=VALUE arguments, and keys to unset, into new values by key. A key to unset has the value nil,
// and a value with a unit becomes a plain number.
func Values(set, unset []string) (map[string]*string, error) {
	layer, err := config.Settings("setting", set)
	if err != nil {
		return nil, err
	}
	values := map[string]*string{}
	for key, value := range layer.Values {
		if value, err = units.Convert(key, value); err != nil {
			return nil, err
		}
		values[key] = &value
	}
	for _, key := range unset {
		if values[key] != nil {
			return nil, fmt.Errorf("%s is both set and unset; choose one", key)
		}
		values[key] = nil
	}
	return values, nil
}

// Prepare compares new values with those in force and has the broker validate them.
func (r Resource) Prepare(ctx context.Context, s *admin.Session, values map[string]*string) (Update, error) {
	update := Update{resource: r, values: values}
	if len(values) == 0 {
		return update, nil
	}
	settings, err := r.Describe(ctx, s)
	if err != nil {
		return update, err
	}
	var warnings []string
	var hint string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		old, suggestion, known := find(settings, key)
		if general, ok := findGeneral(settings, key); !known && ok && r.isBroker() {
			old, suggestion, known = Setting{secret: general.secret}, "", true
		}
		switch {
		case !r.isBroker() && !known && values[key] == nil: // the broker validates only the keys that are set
			return update, fmt.Errorf("%v has no setting %q%s", r, key, suggestion)
		case !r.isBroker():
			hint = cmp.Or(hint, suggestion)
		case !known && changes.IsTopicKey(key):
			return update, fmt.Errorf("%s is a setting of topics and has no effect on brokers; add --topic TOPIC", key)
		case suggestion != "" && !config.IsOfListener(key): // Kafka would store the typo without complaint
			return update, fmt.Errorf("there is no setting %q%s", key, suggestion)
		case !known: // brokers do not list every key that they use
			warnings = append(warnings, fmt.Sprintf("the broker does not list %q, so it may have no effect", key))
		case r == allBrokers() && old.Source == "broker":
			warnings = append(warnings, key+" is also set for a single broker, which takes precedence; see --broker")
		}
		update.add(key, old.Value, values[key], old.secret || !known && r.isBroker())
	}
	if err := update.send(ctx, s, true); err != nil {
		return update, fmt.Errorf("%w%s", err, hint)
	}
	for _, warning := range warnings {
		s.Warnf("%s", warning)
	}
	update.Consequences = r.judge(settings, values)
	if len(update.Consequences) > 0 {
		update.Consequences = append(update.Consequences, r.judgeRetention(ctx, s, settings, values, update.Consequences)...)
	}
	update.Consequences = append(update.Consequences, r.judgeGrowth(ctx, s, values)...)
	return update, nil
}

func (r Resource) judge(settings []Setting, values map[string]*string) []consequence.Consequence {
	next := maps.Clone(values)
	for _, s := range settings {
		if value, changed := values[s.Key]; changed && value == nil {
			next[s.Key] = s.afterUnset
		}
	}
	return consequence.OfSettings(changes.ScopeOf(r.kind), ByKey(settings), next)
}

func (u *Update) add(key string, old, value *string, maybeSecret bool) {
	if value != nil && maybeSecret {
		value = new(hidden)
	}
	u.Differences = append(u.Differences, Difference{key, old, value})
}

// Apply changes the settings. Keys that the update does not name keep their values.
func (u *Update) Apply(ctx context.Context, s *admin.Session) error {
	if len(u.values) == 0 {
		return nil
	}
	if err := u.send(ctx, s, false); err != nil || u.resource.kind != kmsg.ConfigResourceTypeTopic {
		return err
	}
	s.AwaitTopicSettings(ctx, u.resource.name, slices.Collect(maps.Keys(u.values)))
	return nil
}

func (u *Update) send(ctx context.Context, s *admin.Session, validateOnly bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	req.Resources = append(req.Resources, changes.NewSettingsChange(u.resource.kind, u.resource.name, u.values))
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return err
	}
	result, err := kadm.FirstE(resp.Resources, nil)
	return cmp.Or(err, u.resource.failure(result.ErrorCode, result.ErrorMessage))
}
