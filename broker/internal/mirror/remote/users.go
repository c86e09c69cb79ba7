package remote

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/internal/limits/quota"
)

// Users returns the names of the source's SCRAM users.
func (c *Client) Users(ctx context.Context) (names []string, _ error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	resp, err := request[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c, anyBroker, req, 0)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		if len(r.CredentialInfos) > 0 {
			names = append(names, r.User)
		}
	}
	return names, optionalRefusal(resp.ErrorCode, "DESCRIBE on the cluster")
}

// Quota is one limit of the source.
type Quota struct {
	Entity quota.Entity // zero if gregor has no entity of that type or name
	Key    string
	Value  float64
}

// Quotas returns all client quotas of the source.
func (c *Client) Quotas(ctx context.Context) (all []Quota, _ error) {
	resp, err := request[*kmsg.DescribeClientQuotasResponse](ctx, c, anyBroker, kmsg.NewPtrDescribeClientQuotasRequest(), 1)
	if err != nil {
		return nil, err
	}
	for _, entry := range resp.Entries {
		for _, v := range entry.Values {
			all = append(all, Quota{entityOf(entry.Entity), v.Key, v.Value})
		}
	}
	return all, optionalRefusal(resp.ErrorCode, "DESCRIBE_CONFIGS on the cluster")
}

func entityOf(parts []kmsg.DescribeClientQuotasResponseEntryEntity) (e quota.Entity) {
	for _, part := range parts {
		name := quota.Default
		if part.Name != nil {
			name = *part.Name
		}
		switch {
		case !IsEntityName(name):
			return quota.Entity{}
		case part.Type == "user":
			e.User = name
		case part.Type == "client-id":
			e.Client = name
		case part.Type == "ip" && len(parts) == 1:
			e.IP = name
		default:
			return quota.Entity{}
		}
	}
	return e
}

// IsEntityName reports whether the metadata can have a node for a user or client of that name.
func IsEntityName(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= 1000
}

// optionalRefusal is refusal for a request that hosted sources turn off, each with an error of its choice.
func optionalRefusal(code int16, right string) error {
	err := refusal(code, right)
	if typed, ok := err.(*kerr.Error); ok && !typed.Retriable {
		return fmt.Errorf("the source responds with %s: %w", typed.Message, peers.ErrUnsupported)
	}
	return err
}
