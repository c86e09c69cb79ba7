package acls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
)

// PerRequest keeps a request below the 10,000 changes that Kafka accepts in one.
const PerRequest = 5000

// ErrNoAuthorizer stands for SECURITY_DISABLED.
var ErrNoAuthorizer = errors.New("the broker has no authorizer, so it allows every request; " +
	"set authorizer.class.name and super.users in its server.properties")

// Create adds the rules. One that exists is no error.
func Create(ctx context.Context, to kmsg.Requestor, rules []Rule) error {
	for chunk := range slices.Chunk(rules, PerRequest) {
		req := kmsg.NewPtrCreateACLsRequest()
		for _, r := range chunk {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: r.Type, ResourceName: r.Name, ResourcePatternType: r.Pattern,
				Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: r.Permission,
			})
		}
		resp, err := req.RequestWith(ctx, to)
		if err != nil {
			return err
		}
		var first error
		failed := 0
		for _, result := range resp.Results {
			if err := ResponseError(result.ErrorCode, result.ErrorMessage); err != nil {
				first, failed = cmp.Or(first, err), failed+1
			}
		}
		if failed > 0 && failed < len(rules) {
			return fmt.Errorf("not all of the ACLs were added (see gregor security acl list): %w", first)
		} else if failed > 0 {
			return first
		}
	}
	return nil
}

// Delete deletes exactly these rules, and none that were added since they were listed.
func Delete(ctx context.Context, to kmsg.Requestor, rules []Rule) error {
	for chunk := range slices.Chunk(rules, PerRequest) {
		req := kmsg.NewPtrDeleteACLsRequest()
		for _, r := range chunk {
			req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: r.Type, ResourceName: &r.Name, ResourcePatternType: r.Pattern,
				Principal: &r.Principal, Host: &r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: r.Permission,
			})
		}
		resp, err := req.RequestWith(ctx, to)
		if err != nil {
			return err
		}
		for _, result := range resp.Results {
			err = cmp.Or(err, ResponseError(result.ErrorCode, result.ErrorMessage))
			for _, match := range result.MatchingACLs {
				err = cmp.Or(err, ResponseError(match.ErrorCode, match.ErrorMessage))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// All returns every rule, sorted.
func All(ctx context.Context, to kmsg.Requestor) ([]Rule, error) {
	all, _ := new(Selection).Filters(kmsg.ACLResourcePatternTypeAny) // an empty selection is valid
	return Describe(ctx, to, all)
}

// Describe returns the rules that match any of the filters, sorted.
func Describe(ctx context.Context, to kmsg.Requestor, filters []Rule) ([]Rule, error) {
	rules := []Rule{}
	for _, f := range filters {
		resp, err := f.DescribeRequest().RequestWith(ctx, to)
		if err == nil {
			err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
		}
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			for _, e := range r.ACLs {
				rules = append(rules, Rule{
					Resource{r.ResourceType, r.ResourcePatternType, r.ResourceName},
					e.Principal, e.Host, Operation(e.Operation), e.PermissionType,
				})
			}
		}
	}
	return sorted(rules), nil
}

// ResponseError returns the error in the response to a request for ACLs, or nil.
func ResponseError(code int16, message *string) error {
	if code == kerr.SecurityDisabled.Code {
		return ErrNoAuthorizer
	}
	return admin.ResponseError(code, message)
}
