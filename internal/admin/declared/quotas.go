package declared

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/limits/quota"
)

func (p *Plan) planQuotas(ctx context.Context) error {
	if len(p.state.quotas) == 0 {
		return nil
	}
	existing, err := listQuotas(ctx, p.target.Cluster)
	if err != nil {
		return p.state.quotas[0].wrap(err)
	}
	for _, l := range p.state.quotas {
		old, value := existing[l.entity][l.key], resetValue
		delete(existing[l.entity], l.key)
		if l.value != nil {
			value = formatNumber(*l.value)
		}
		if cmp.Or(old, resetValue) == value {
			continue
		}
		p.add(l.place, Change{Kind: "quota", Name: l.entity.String(), Key: l.key, Old: old, New: value})
		err := p.validateAndAdd(ctx, func(ctx context.Context, validateOnly bool) error {
			return l.wrap(l.set(ctx, p.target.Cluster, validateOnly))
		})
		if err != nil {
			return err
		}
	}
	for _, l := range p.state.quotas { // what is left of their entities
		for _, key := range slices.Sorted(maps.Keys(existing[l.entity])) {
			p.undeclared(l.place, Drift{Kind: "quota", Name: l.entity.String(), Key: key, Cluster: existing[l.entity][key]})
		}
		delete(existing, l.entity)
	}
	return nil
}

// listQuotas returns the values by entity and key. Those for an empty name are under the zero entity.
func listQuotas(ctx context.Context, c admin.Cluster) (map[quota.Entity]map[string]string, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, admin.To(c, admin.AnyBroker))
	if err == nil {
		err = admin.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the quotas: %w", err)
	}
	all := map[quota.Entity]map[string]string{}
	for _, e := range resp.Entries {
		names, values := map[string]string{}, map[string]string{}
		for _, part := range e.Entity {
			if name := *cmp.Or(part.Name, new(quota.Default)); name != "" {
				names[part.Type] = name
			}
		}
		for _, v := range e.Values {
			values[v.Key] = formatNumber(v.Value)
		}
		if len(names) < len(e.Entity) {
			clear(names)
		}
		all[quota.Entity{User: names["user"], Client: names["client-id"], IP: canonicalIP(names["ip"])}] = values
	}
	return all, nil
}

func (l limit) set(ctx context.Context, c admin.Cluster, validateOnly bool) error {
	op := kmsg.AlterClientQuotasRequestEntryOp{Key: l.key, Value: *cmp.Or(l.value, new(0.0)), Remove: l.value == nil}
	e := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}
	for kind, name := range map[string]string{"user": l.entity.User, "client-id": l.entity.Client, "ip": l.entity.IP} {
		if name == quota.Default {
			e.Entity = append(e.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
		} else if name != "" {
			e.Entity = append(e.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: &name})
		}
	}
	req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{e}, ValidateOnly: validateOnly}
	resp, err := req.RequestWith(ctx, admin.To(c, admin.AnyBroker))
	if err != nil {
		return err
	}
	for _, r := range resp.Entries {
		err = admin.ResponseError(r.ErrorCode, r.ErrorMessage)
	}
	return err
}

func canonicalIP(text string) string {
	if addr, err := netip.ParseAddr(text); err == nil {
		return addr.String()
	}
	return text
}
