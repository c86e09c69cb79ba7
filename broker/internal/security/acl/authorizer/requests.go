package authorizer

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/acl"
)

// Routes returns the routes of the ACL requests. Those of a nil authorizer respond with SECURITY_DISABLED, so that
// tools report a missing authorizer and not a broker that is too old.
func (a *Authorizer) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.DescribeACLs, MaxVersion: 3, Handle: api.Respond(a.handleDescribe)},
		{Key: kmsg.CreateACLs, MaxVersion: 3, Handle: api.Respond(a.handleCreate)},
		{Key: kmsg.DeleteACLs, MaxVersion: 3, Handle: api.Respond(a.handleDelete)},
	}
}

func (a *Authorizer) checkAlter(req api.Request) error {
	if err := req.Check(api.Alter, api.Cluster()); err != nil || a != nil {
		return err
	}
	return kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured.")
}

// kindAt returns the pattern type of a request. Version 0 has no such field and knows only literal names.
func kindAt(version int16, kind kmsg.ACLResourcePatternType) kmsg.ACLResourcePatternType {
	if version == 0 {
		return acl.Literal
	}
	return kind
}

func checkFilter(f acl.Filter) error {
	if f.Valid() {
		return nil
	}
	return kafkaerr.New(kerr.InvalidRequest, "the filter has an unknown code: resource type %d, pattern type %d, "+
		"operation %d, permission type %d", f.Type, f.Kind, f.Operation, f.Permission)
}

func (a *Authorizer) handleDescribe(_ context.Context, req api.Request, r *kmsg.DescribeACLsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeACLsResponse()
	err := req.Check(api.Describe, api.Cluster())
	if err == nil {
		err = a.describe(req.Version, r, resp)
	}
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	return resp
}

func (a *Authorizer) describe(version int16, r *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) error {
	if a == nil {
		return kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured on the broker")
	}
	if asked, err := a.inquire(r, resp); asked {
		return err
	}
	f := acl.Filter{
		Type: r.ResourceType, Kind: kindAt(version, r.ResourcePatternType), Name: r.ResourceName,
		Principal: r.Principal, Host: r.Host, Operation: r.Operation, Permission: r.PermissionType,
	}
	if err := checkFilter(f); err != nil {
		return err
	}
	var last acl.Pattern
	for _, rule := range a.rules.Load().Select(f) {
		if rule.Pattern != last {
			last = rule.Pattern
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: last.Type, ResourceName: last.Name, ResourcePatternType: last.Kind,
			})
		}
		resource := &resp.Resources[len(resp.Resources)-1]
		resource.ACLs = append(resource.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: rule.Principal, Host: rule.Host, Operation: rule.Operation, PermissionType: rule.Permission,
		})
	}
	return nil
}

func (a *Authorizer) handleCreate(ctx context.Context, req api.Request, r *kmsg.CreateACLsRequest) kmsg.Response {
	errs := make([]error, len(r.Creations))
	refused := a.checkAlter(req)
	if refused == nil {
		rules := make([]acl.Rule, len(r.Creations))
		for i, c := range r.Creations {
			rules[i] = acl.Rule{
				Pattern: acl.Pattern{Type: c.ResourceType, Kind: kindAt(req.Version, c.ResourcePatternType), Name: c.ResourceName},
				Entry:   acl.Entry{Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType},
			}
		}
		errs = a.create(ctx, req, rules)
	}
	resp := kmsg.NewPtrCreateACLsResponse()
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(r.Creations))
	code, message := kafkaerr.Code(refused), kafkaerr.Message(refused) // once, however many results there are
	for i, err := range errs {
		resp.Results[i].ErrorCode = cmp.Or(code, kafkaerr.Code(err))
		resp.Results[i].ErrorMessage = cmp.Or(message, kafkaerr.Message(err))
	}
	return resp
}

func (a *Authorizer) handleDelete(ctx context.Context, req api.Request, r *kmsg.DeleteACLsRequest) kmsg.Response {
	var filters []acl.Filter
	var deletions [][]deletion
	refused := a.checkAlter(req)
	if refused == nil {
		for _, f := range r.Filters {
			filters = append(filters, acl.Filter{
				Type: f.ResourceType, Kind: kindAt(req.Version, f.ResourcePatternType), Name: f.ResourceName,
				Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType,
			})
		}
		deletions, refused = a.remove(ctx, req, filters)
	}
	resp := kmsg.NewPtrDeleteACLsResponse()
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(r.Filters))
	code, message := kafkaerr.Code(refused), kafkaerr.Message(refused)
	for i := range resp.Results {
		if refused != nil {
			resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = code, message
		} else {
			resp.Results[i] = deleteResult(checkFilter(filters[i]), deletions[i])
		}
	}
	return resp
}

func deleteResult(err error, deletions []deletion) kmsg.DeleteACLsResponseResult {
	result := kmsg.DeleteACLsResponseResult{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
	for _, d := range deletions {
		result.MatchingACLs = append(result.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
			ErrorCode: kafkaerr.Code(d.edit.Err), ErrorMessage: kafkaerr.Message(d.edit.Err),
			ResourceType: d.Type, ResourceName: d.Name, ResourcePatternType: d.Kind,
			Principal: d.Principal, Host: d.Host, Operation: d.Operation, PermissionType: d.Permission,
		})
	}
	return result
}
