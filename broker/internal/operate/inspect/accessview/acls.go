package accessview

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/security/acl"
	"gregor/internal/protocol"
)

// ACL is one rule, as the console and the commands write it.
type ACL protocol.ACL

// StoredACL is an ACL in the list.
type StoredACL struct {
	ACL
	Flaw string `json:"flaw,omitempty"` // why it never matches
	// NoUser means that the principal is not a SCRAM user. It may still log in with a certificate or a token.
	NoUser bool `json:"-"`
}

// MakesAdministrator reports whether the ACL lets its principal change ACLs, and so give itself every right.
func (a ACL) MakesAdministrator() bool {
	r, err := a.rule()
	mayAlter := r.Operation == api.Alter || r.Operation == kmsg.ACLOperationAll
	return err == nil && r.Permission == acl.Allow && r.Type == kmsg.ACLResourceTypeCluster && mayAlter
}

func aclOf(r acl.Rule) ACL {
	return ACL{
		Permission: r.Permission.String(), Principal: r.Principal, Operation: api.OperationName(r.Operation),
		ResourceType: r.Type.String(), ResourceName: r.Name, PatternType: r.Kind.String(), Host: r.Host,
	}
}

// Operations returns the names of the operations that an ACL can have.
func Operations() []string {
	return namesOf(kmsg.ACLOperationAll, api.TwoPhaseCommit, api.OperationName)
}

// ResourceTypes returns the names of the resource types that an ACL can have.
func ResourceTypes() []string {
	return namesOf(kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeUser, kmsg.ACLResourceType.String)
}

func namesOf[C ~int8](first, last C, name func(C) string) (names []string) {
	for code := first; code <= last; code++ {
		names = append(names, name(code))
	}
	return names
}

// parseCode returns the code from first to last whose name is text, in any case.
func parseCode[C ~int8](field, text string, first, last C, name func(C) string) (C, error) {
	for code := first; code <= last; code++ {
		if strings.EqualFold(name(code), text) {
			return code, nil
		}
	}
	return 0, kafkaerr.New(kerr.InvalidRequest, "%s=%.100q: must be one of %s",
		field, text, strings.Join(namesOf(first, last, name), ", "))
}

func (a ACL) rule() (r acl.Rule, err error) {
	var errs [4]error
	r.Permission, errs[0] = parseCode("permission", cmp.Or(a.Permission, acl.Allow.String()),
		acl.Deny, acl.Allow, kmsg.ACLPermissionType.String)
	r.Operation, errs[1] = parseCode("operation", a.Operation, kmsg.ACLOperationAll, api.TwoPhaseCommit, api.OperationName)
	r.Type, errs[2] = parseCode("resource_type", a.ResourceType,
		kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeUser, kmsg.ACLResourceType.String)
	r.Kind, errs[3] = parseCode("pattern_type", cmp.Or(a.PatternType, acl.Literal.String()),
		acl.Literal, acl.Prefixed, kmsg.ACLResourcePatternType.String)
	r.Principal, r.Name, r.Host = a.Principal, a.ResourceName, cmp.Or(a.Host, acl.Wildcard)
	if r.Type == kmsg.ACLResourceTypeCluster {
		r.Name = cmp.Or(r.Name, api.Cluster().Name)
	}
	if err := cmp.Or(errs[:]...); err != nil {
		return r, err
	}
	if r.Principal == "" {
		return r, kafkaerr.New(kerr.InvalidRequest, "the principal is empty; write User:NAME, or User:* for everyone")
	}
	if err := r.CheckForm(); err != nil {
		return r, kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	return r, nil
}

func aclTable() listing.Table[StoredACL] {
	fields := func(a *StoredACL) []string {
		return []string{a.Principal, a.ResourceType, a.ResourceName, a.PatternType, a.Operation, a.Permission, a.Host}
	}
	return listing.Table[StoredACL]{
		Name:     func(a *StoredACL) string { return strings.Join(fields(a), "\x00") },
		Searched: func(a *StoredACL) string { return strings.Join(fields(a), " ") },
		Columns: map[string]func(*StoredACL) listing.Value{
			"resource":  func(a *StoredACL) listing.Value { return listing.Text(a.ResourceType + " " + a.ResourceName) },
			"operation": func(a *StoredACL) listing.Value { return listing.Text(a.Operation) },
		},
	}
}

// ACLs returns a page of the ACLs, or of those of one principal. The name of a row starts with its principal.
func ACLs(ctx context.Context, c relay.Caller, principal string, q listing.Query) (listing.Page[StoredACL], error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	if principal != "" {
		req.Principal = &principal
	}
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := relay.SendLocal[*kmsg.DescribeACLsResponse](ctx, c, req)
	if err == nil {
		err = relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		err = errNoAuthorizer()
	}
	if err != nil {
		return listing.Page[StoredACL]{}, err
	}
	users, err := describeUsers(ctx, c)
	if err != nil {
		return listing.Page[StoredACL]{}, err
	}
	known := map[string]bool{acl.Everyone: true, api.Anonymous().String(): true}
	for _, u := range users {
		known["User:"+u.Name] = true
	}
	var all []StoredACL
	for _, r := range resp.Resources {
		for _, e := range r.ACLs {
			rule := acl.Rule{
				Pattern: acl.Pattern{Type: r.ResourceType, Kind: r.ResourcePatternType, Name: r.ResourceName},
				Entry:   acl.Entry{Principal: e.Principal, Host: e.Host, Operation: e.Operation, Permission: e.PermissionType},
			}
			all = append(all, StoredACL{aclOf(rule), cmp.Or(rule.Flaw(), flawOfName(rule)), !known[rule.Principal]})
		}
	}
	return aclTable().Page(all, q)
}

// AddACL prepares a new ACL.
func AddACL(ctx context.Context, c relay.Caller, a ACL) (Change, error) {
	r, change, err := prepareEdit(ctx, c, a, true)
	change.Effects, change.Done = []string{"Adds the ACL " + r.String() + "."}, "Added the ACL."
	change.apply = func(ctx context.Context) error {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = []kmsg.CreateACLsRequestCreation{{
			ResourceType: r.Type, ResourceName: r.Name, ResourcePatternType: r.Kind,
			Principal: r.Principal, Host: r.Host, Operation: r.Operation, PermissionType: r.Permission,
		}}
		resp, err := relay.SendLocal[*kmsg.CreateACLsResponse](ctx, c, req)
		if err != nil {
			return err
		}
		return relay.ErrorOf(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	}
	return change, err
}

// RemoveACL prepares the removal of exactly one ACL.
func RemoveACL(ctx context.Context, c relay.Caller, a ACL) (Change, error) {
	r, change, err := prepareEdit(ctx, c, a, false)
	change.Effects, change.Done = []string{"Removes the ACL " + r.String() + "."}, "Removed the ACL."
	change.apply = func(ctx context.Context) error {
		req := kmsg.NewPtrDeleteACLsRequest()
		req.Filters = []kmsg.DeleteACLsRequestFilter{{
			ResourceType: r.Type, ResourceName: &r.Name, ResourcePatternType: r.Kind,
			Principal: &r.Principal, Host: &r.Host, Operation: r.Operation, PermissionType: r.Permission,
		}}
		resp, err := relay.SendLocal[*kmsg.DeleteACLsResponse](ctx, c, req)
		if err != nil {
			return err
		}
		result := resp.Results[0]
		if len(result.MatchingACLs) > 0 {
			return relay.ErrorOf(result.MatchingACLs[0].ErrorCode, result.MatchingACLs[0].ErrorMessage)
		}
		return cmp.Or(relay.ErrorOf(result.ErrorCode, result.ErrorMessage), errNoSuchACL(r))
	}
	return change, err
}

func prepareEdit(ctx context.Context, c relay.Caller, a ACL, add bool) (acl.Rule, Change, error) {
	r, err := a.rule()
	if err != nil {
		return r, Change{}, err
	}
	change, err := relay.Ask(ctx, c, c.Cluster().Self, editQuestion, edit{r, add})
	return r, change, err
}

func errNoSuchACL(r acl.Rule) error {
	return kafkaerr.New(kerr.ResourceNotFound, "there is no ACL %.1000s; give each field as the list of ACLs has it", r)
}
