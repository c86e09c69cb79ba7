package quotaapi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
)

// DescribeClientQuotas (key 48), versions 0 and 1.

func (s *Store) handleDescribe(_ context.Context, req api.Request, r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	filter, err := newEntityFilter(r)
	if err = cmp.Or(req.Check(api.DescribeConfigs, api.Cluster()), err); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	resp.ErrorMessage = new(string) // Kafka sends an empty message, not null
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	s.manager.All(func(e quota.Entity, values quota.Values) {
		if filter.matches(e) {
			resp.Entries = append(resp.Entries, describedQuotas(e, values))
		}
	})
	return resp
}

func describedQuotas(e quota.Entity, values quota.Values) kmsg.DescribeClientQuotasResponseEntry {
	out := kmsg.NewDescribeClientQuotasResponseEntry()
	for _, part := range [...][2]string{{entityUser, e.User}, {entityClient, e.Client}, {entityIP, e.IP}} {
		if part[1] == "" {
			continue
		}
		p := kmsg.NewDescribeClientQuotasResponseEntryEntity()
		p.Type = part[0]
		if part[1] != quota.Default {
			p.Name = &part[1]
		}
		out.Entity = append(out.Entity, p)
	}
	for key, v := range values {
		out.Values = append(out.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: v})
	}
	slices.SortFunc(out.Values, func(a, b kmsg.DescribeClientQuotasResponseEntryValue) int {
		return strings.Compare(a.Key, b.Key)
	})
	return out
}

// entityFilter selects the entities to describe.
type entityFilter struct {
	parts  map[string]kmsg.DescribeClientQuotasRequestComponent
	strict bool // only entities without other parts match
}

func newEntityFilter(r *kmsg.DescribeClientQuotasRequest) (entityFilter, error) {
	f := entityFilter{parts: make(map[string]kmsg.DescribeClientQuotasRequestComponent), strict: r.Strict}
	for _, c := range r.Components {
		if c.EntityType != entityUser && c.EntityType != entityClient && c.EntityType != entityIP {
			if c.EntityType == "" {
				return f, kafkaerr.New(kerr.InvalidRequest, "Invalid empty entity type.")
			}
			return f, kafkaerr.New(kerr.UnsupportedVersion, "Unsupported entity type %s", c.EntityType)
		}
		if _, twice := f.parts[c.EntityType]; twice {
			return f, kafkaerr.New(kerr.InvalidRequest,
				"Entity type %s cannot appear more than once in the filter.", c.EntityType)
		}
		if c.MatchType < kmsg.QuotasMatchTypeExact || c.MatchType > kmsg.QuotasMatchTypeAny {
			return f, kafkaerr.New(kerr.InvalidRequest, "Unknown match type %d", c.MatchType)
		}
		if c.MatchType == kmsg.QuotasMatchTypeExact && c.Match == nil {
			return f, kafkaerr.New(kerr.InvalidRequest,
				"Request specified MATCH_TYPE_EXACT, but set match string to null.")
		}
		if c.MatchType == kmsg.QuotasMatchTypeDefault && c.Match != nil {
			return f, kafkaerr.New(kerr.InvalidRequest,
				"Request specified MATCH_TYPE_DEFAULT, but also specified a match string.")
		}
		f.parts[c.EntityType] = c
	}
	if _, ip := f.parts[entityIP]; ip && len(f.parts) > 1 {
		return f, kafkaerr.New(kerr.InvalidRequest, "Invalid entity filter component combination. "+
			"IP filter component should not be used with user or clientId filter component.")
	}
	return f, nil
}

func (f *entityFilter) matches(e quota.Entity) bool {
	if f.strict && len(f.parts) == 0 {
		return false
	}
	for _, part := range [...][2]string{{entityUser, e.User}, {entityClient, e.Client}, {entityIP, e.IP}} {
		c, asked := f.parts[part[0]]
		switch {
		case !asked && f.strict && part[1] != "":
			return false
		case !asked:
		case part[1] == "",
			c.MatchType == kmsg.QuotasMatchTypeDefault && part[1] != quota.Default,
			c.MatchType == kmsg.QuotasMatchTypeExact && (part[1] == quota.Default || part[1] != *c.Match):
			return false
		}
	}
	return true
}
