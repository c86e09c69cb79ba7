package access

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
)

// CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken and DescribeDelegationToken (keys 38 to 41), up to
// versions 3, 2, 2 and 3. Tokens are for authenticated clients, so all get DELEGATION_TOKEN_REQUEST_NOT_ALLOWED.

func handleCreateToken(_ context.Context, req api.Request, r *kmsg.CreateDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateDelegationTokenResponse()
	resp.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = req.Principal.Type, req.Principal.Name
	resp.PrincipalType, resp.PrincipalName = req.Principal.Type, req.Principal.Name
	if r.Version >= 3 && r.OwnerPrincipalName != nil && *r.OwnerPrincipalName != "" && r.OwnerPrincipalType != nil {
		resp.PrincipalType, resp.PrincipalName = *r.OwnerPrincipalType, *r.OwnerPrincipalName
	}
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	return resp
}

func handleRenewToken(context.Context, api.Request, *kmsg.RenewDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrRenewDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = kerr.DelegationTokenRequestNotAllowed.Code, -1
	return resp
}

func handleExpireToken(context.Context, api.Request, *kmsg.ExpireDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrExpireDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = kerr.DelegationTokenRequestNotAllowed.Code, -1
	return resp
}

func handleDescribeTokens(context.Context, api.Request, *kmsg.DescribeDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	resp.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
	return resp
}
