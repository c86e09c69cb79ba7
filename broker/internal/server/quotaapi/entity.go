package quotaapi

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
)

// The types of the parts of an entity.
const (
	entityUser   = "user"
	entityClient = "client-id"
	entityIP     = "ip"
)

type entityPart = kmsg.AlterClientQuotasRequestEntryEntity

// parseEntity returns the entity to alter. A null name stands for the default.
func parseEntity(parts []entityPart) (quota.Entity, error) {
	var e quota.Entity
	if len(parts) == 0 {
		return e, kafkaerr.New(kerr.InvalidRequest, "Invalid empty client quota entity")
	}
	for _, part := range parts {
		name := quota.Default
		if part.Name != nil {
			name = *part.Name
		}
		if name == "" {
			return e, kafkaerr.New(kerr.InvalidRequest, "Empty %s not supported", part.Type)
		}
		at := map[string]*string{entityUser: &e.User, entityClient: &e.Client, entityIP: &e.IP}[part.Type]
		if at == nil {
			return e, kafkaerr.New(kerr.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		}
		*at = name // the last counts
	}
	if e.IP != "" && len(parts) > 1 {
		return e, kafkaerr.New(kerr.InvalidRequest,
			"Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId")
	}
	if _, err := netip.ParseAddr(e.IP); e.IP != "" && e.IP != quota.Default && err != nil {
		return e, kafkaerr.New(kerr.InvalidRequest,
			"%s is not a valid IP address; host names are not looked up here", e.IP)
	}
	return e, nil
}

// responseEntity returns an entity for the response. Of a repeated type the last one counts.
func responseEntity(parts []entityPart) (out []kmsg.AlterClientQuotasResponseEntryEntity) {
	last := make(map[string]int, len(parts))
	for i := range parts {
		last[parts[i].Type] = i
	}
	for i, part := range parts {
		if last[part.Type] != i {
			continue
		}
		p := kmsg.NewAlterClientQuotasResponseEntryEntity()
		p.Type, p.Name = part.Type, part.Name
		out = append(out, p)
	}
	return out
}

// formatEntity names an entity as Kafka does, whatever the order of its parts.
func formatEntity(parts []entityPart) string {
	names := make(map[string]string, len(parts))
	for _, part := range parts {
		if names[part.Type] = "null"; part.Name != nil {
			names[part.Type] = *part.Name
		}
	}
	var words []string
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		words = append(words, kind+"="+names[kind])
	}
	return "{" + strings.Join(words, ", ") + "}"
}
