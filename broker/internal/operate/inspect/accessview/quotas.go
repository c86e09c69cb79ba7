package accessview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/admin"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

// Entity is whom quotas are for.
type Entity protocol.QuotaEntity

func (e Entity) String() string { return quota.Entity(e).String() }

// parts returns the names by Kafka's entity types.
func (e *Entity) parts() map[string]*string {
	return map[string]*string{"user": &e.User, "client-id": &e.Client, "ip": &e.IP}
}

// Quota is an entity with its quotas, by Kafka's keys.
type Quota struct {
	Entity
	Values map[string]float64 `json:"values"`
}

// QuotaKeys returns Kafka's keys of all quotas.
func QuotaKeys() []string { return namesOf(quota.Produce, quota.Connection, quota.Kind.String) }

// FormatQuota returns a value with its unit.
func FormatQuota(key string, value float64) string {
	number := strconv.FormatFloat(value, 'f', -1, 64)
	switch kind, _ := quota.KindOf(key); kind {
	case quota.Request:
		return number + "%"
	case quota.Mutation, quota.Connection:
		return number + "/s"
	}
	return prose.Bytes(int64(value)) + "/s"
}

// Quotas returns a page of the entities that have quotas.
func Quotas(ctx context.Context, c relay.Caller, q listing.Query) (listing.Page[Quota], error) {
	all, err := describeQuotas(ctx, c)
	if err != nil {
		return listing.Page[Quota]{}, err
	}
	return listing.Table[Quota]{
		Name:     func(q *Quota) string { return q.IP + "\x00" + q.User + "\x00" + q.Client },
		Searched: func(q *Quota) string { return q.String() },
	}.Page(all, q)
}

// QuotasOf returns the quotas that are set for exactly this entity.
func QuotasOf(ctx context.Context, c relay.Caller, e Entity) (map[string]float64, error) {
	all, err := describeQuotas(ctx, c)
	if i := slices.IndexFunc(all, func(q Quota) bool { return q.Entity == e }); i >= 0 {
		return all[i].Values, err
	}
	return nil, err
}

func describeQuotas(ctx context.Context, c relay.Caller) ([]Quota, error) {
	resp, err := relay.SendLocal[*kmsg.DescribeClientQuotasResponse](ctx, c, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil {
		return nil, err
	}
	all := make([]Quota, len(resp.Entries))
	for i, entry := range resp.Entries {
		names := all[i].parts()
		for _, part := range entry.Entity {
			if *names[part.Type] = quota.Default; part.Name != nil {
				*names[part.Type] = *part.Name
			}
		}
		all[i].Values = make(map[string]float64, len(entry.Values))
		for _, v := range entry.Values {
			all[i].Values[v.Key] = v.Value
		}
	}
	return all, relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
}

// ChangeQuotas prepares to set the given quotas of an entity, and to remove those that are nil. The others stay.
func ChangeQuotas(ctx context.Context, c relay.Caller, e Entity, values map[string]*float64) (Change, error) {
	if err := c.Request().Check(api.AlterConfigs, api.Cluster()); err != nil {
		return Change{}, err
	}
	if err := checkQuotas(e, values); err != nil {
		return Change{}, err
	}
	if err := alterQuotas(ctx, c, e, values, true); err != nil {
		return Change{}, err
	}
	current, err := QuotasOf(ctx, c, e)
	if err != nil {
		return Change{}, err
	}
	// Only the differences are sent, so that a value which the preview does not show is not written either.
	values = maps.Clone(values)
	maps.DeleteFunc(values, func(key string, value *float64) bool {
		old, had := current[key]
		return value == nil && !had || value != nil && *value == old
	})
	if len(values) == 0 {
		return newChange("Nothing has changed.", func(context.Context) error { return nil },
			fmt.Sprintf("Changes nothing for %s.", e)), nil
	}
	apply := func(ctx context.Context) error { return alterQuotas(ctx, c, e, values, false) }
	change := newChange(fmt.Sprintf("Changed the quotas of %s.", e), apply)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		change.Effects = append(change.Effects, quotaEffect(e, key, current, values[key]))
	}
	sets := slices.ContainsFunc(slices.Collect(maps.Values(values)), func(v *float64) bool { return v != nil })
	if sets {
		change.Warnings = append(change.Warnings, e.warnings(c.Request())...)
	}
	return change, nil
}

func checkQuotas(e Entity, values map[string]*float64) error {
	if e == (Entity{}) || e.IP != "" && e != (Entity{IP: e.IP}) {
		return kafkaerr.New(kerr.InvalidRequest, "name a user, a client id, both, or only an IP address; "+
			"%s stands for each one that has no quota of its own", quota.Default)
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		kind, known := quota.KindOf(key)
		if !known {
			return kafkaerr.New(kerr.InvalidRequest, "%.100q is not a quota; use one of %v", key, QuotaKeys())
		}
		if values[key] != nil && quota.Entity(e).CheckKind(kind) != nil {
			return kafkaerr.New(kerr.InvalidRequest, "%s cannot be set for %.300s; %s is for IP addresses, and the "+
				"others are for users and client ids", key, e, quota.Connection)
		}
	}
	return nil
}

func quotaEffect(e Entity, key string, current map[string]float64, value *float64) string {
	exact := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	old, had := current[key]
	if value == nil {
		return fmt.Sprintf("Removes %s=%s from %s.", key, exact(old), e)
	}
	text := fmt.Sprintf("Sets %s=%s (%s) for %s", key, exact(*value), FormatQuota(key, *value), e)
	if had {
		text += ", instead of " + exact(old)
	}
	return text + "."
}

// warnings are for the sender of a request that sets quotas of e.
func (e Entity) warnings(req api.Request) (warnings []string) {
	fits := func(part, name string) bool { return part == "" || part == quota.Default || part == name }
	if e.IP == "" && fits(e.User, req.Principal.Name) && fits(e.Client, req.ClientID) {
		warnings = append(warnings, "This can lock you out: unless a more specific quota applies, "+
			"it limits you too, and the console refuses all your requests while it is used up.")
	}
	if err := admin.CheckNotPrincipal(e.User); err != nil {
		warnings = append(warnings, fmt.Sprintf("This may limit nobody: %v.", err))
	}
	return warnings
}

func alterQuotas(ctx context.Context, c relay.Caller, e Entity, values map[string]*float64, validateOnly bool) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	for kind, name := range e.parts() {
		if *name == quota.Default {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
		} else if *name != "" {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
		}
	}
	for key, value := range values {
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: value == nil}
		if value != nil {
			op.Value = *value
		}
		entry.Ops = append(entry.Ops, op)
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries, req.ValidateOnly = []kmsg.AlterClientQuotasRequestEntry{entry}, validateOnly
	resp, err := relay.SendLocal[*kmsg.AlterClientQuotasResponse](ctx, c, req)
	if err != nil {
		return err
	}
	return relay.ErrorOf(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
}
