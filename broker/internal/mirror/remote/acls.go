package remote

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/security/acl"
)

// ErrNoAuthorizer is the error of ACLs for a source that allows everything.
var ErrNoAuthorizer = errors.New("the source has no authorizer, and so no ACLs; use --acls=false")

// ACLs returns all ACLs of the source.
func (c *Client) ACLs(ctx context.Context) (rules []acl.Rule, err error) {
	resp, err := request[*kmsg.DescribeACLsResponse](ctx, c, anyBroker, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}, 3)
	switch {
	case err != nil:
		return nil, err
	case resp.ErrorCode == kerr.SecurityDisabled.Code:
		return nil, ErrNoAuthorizer
	}
	for _, r := range resp.Resources {
		pattern := acl.Pattern{Type: r.ResourceType, Kind: r.ResourcePatternType, Name: r.ResourceName}
		for _, e := range r.ACLs {
			entry := acl.Entry{Principal: e.Principal, Host: e.Host, Operation: e.Operation, Permission: e.PermissionType}
			rules = append(rules, acl.Rule{Pattern: pattern, Entry: entry})
		}
	}
	return rules, refusal(resp.ErrorCode, "DESCRIBE on the cluster")
}
