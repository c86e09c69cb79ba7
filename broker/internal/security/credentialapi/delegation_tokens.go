package credentialapi

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/sasl/tokens"
)

// CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken and DescribeDelegationToken (keys 38 to 41), up to
// versions 3, 2, 2 and 3 (KIP-48, KIP-373). Every broker serves them.

const userType = "User"

// mayUseTokens rejects a client that came in with a token, because it could otherwise outlive that token.
func mayUseTokens(req api.Request) error {
	if !req.Authenticated || req.Principal.Token {
		return kerr.DelegationTokenRequestNotAllowed
	}
	return nil
}

func (h *Handlers) checkTokenRequest(req api.Request) error {
	err := mayUseTokens(req)
	if err == nil && h.Tokens == nil {
		err = kerr.DelegationTokenAuthDisabled
	}
	return err
}

func (h *Handlers) handleCreateToken(
	ctx context.Context, req api.Request, r *kmsg.CreateDelegationTokenRequest,
) kmsg.Response {
	owner := req.Principal
	if r.Version >= 3 && r.OwnerPrincipalName != nil && *r.OwnerPrincipalName != "" && r.OwnerPrincipalType != nil {
		owner = api.Principal{Type: *r.OwnerPrincipalType, Name: *r.OwnerPrincipalName}
	}
	resp := kmsg.NewPtrCreateDelegationTokenResponse()
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = req.Principal.Type, req.Principal.Name
	resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
	t, err := h.createToken(ctx, req, r, owner)
	if err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
		return resp
	}
	h.auditToken("delegation token created", req, t.Token)
	resp.TokenID, resp.HMAC = t.ID, t.HMAC
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = t.IssuedMs, t.ExpiryMs, t.MaxMs
	return resp
}

func (h *Handlers) createToken(
	ctx context.Context, req api.Request, r *kmsg.CreateDelegationTokenRequest, owner api.Principal,
) (tokens.Issued, error) {
	err := mayUseTokens(req)
	if err == nil && owner.String() != req.Principal.String() {
		err = req.Check(api.CreateTokens, api.User(owner))
	}
	if err != nil {
		return tokens.Issued{}, err
	}
	onlyUsers := owner.Type == userType
	var renewers []string
	for _, renewer := range r.Renewers {
		onlyUsers = onlyUsers && renewer.PrincipalType == userType
		renewers = append(renewers, renewer.PrincipalType+":"+renewer.PrincipalName)
	}
	switch {
	case !onlyUsers:
		return tokens.Issued{}, kerr.InvalidPrincipalType
	case h.Tokens == nil:
		return tokens.Issued{}, kerr.DelegationTokenAuthDisabled
	}
	t, err := h.Tokens.Create(ctx, owner.String(), req.Principal.String(), renewers, r.MaxLifetimeMillis)
	if err != nil && h.tokenFailures.Allow() { // the response has no room for a message
		h.Logger.Warn("cannot create a delegation token", "error", err, req.Sender())
	}
	return t, err
}

func (h *Handlers) handleRenewToken(ctx context.Context, req api.Request, r *kmsg.RenewDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrRenewDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = h.changeToken("delegation token renewed", req, func() (tokens.Token, error) {
		return h.Tokens.Renew(ctx, r.HMAC, req.Principal.String(), r.RenewTimeMillis)
	})
	return resp
}

func (h *Handlers) handleExpireToken(ctx context.Context, req api.Request, r *kmsg.ExpireDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrExpireDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = h.changeToken("delegation token expired", req, func() (tokens.Token, error) {
		return h.Tokens.Expire(ctx, r.HMAC, req.Principal.String(), r.ExpiryPeriodMillis)
	})
	return resp
}

func (h *Handlers) changeToken(what string, req api.Request, change func() (tokens.Token, error)) (code int16, expiryMs int64) {
	if err := h.checkTokenRequest(req); err != nil {
		return kafkaerr.Code(err), -1
	}
	t, err := change()
	if err != nil {
		return kafkaerr.Code(err), -1
	}
	h.auditToken(what, req, t)
	return 0, t.ExpiryMs
}

func (h *Handlers) auditToken(what string, req api.Request, t tokens.Token) {
	h.Audit.Changed(what, req.Sender(), "id", t.ID, "owner", t.Owner, "expires", time.UnixMilli(t.ExpiryMs))
}

func (h *Handlers) handleDescribeTokens(_ context.Context, req api.Request, r *kmsg.DescribeDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	if err := h.checkTokenRequest(req); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	named := make(map[string]bool, len(r.Owners))
	for _, owner := range r.Owners {
		named[owner.PrincipalType+":"+owner.PrincipalName] = true
	}
	isNamed := func(principal string) bool { return named[principal] }
	for _, t := range h.Tokens.All() {
		// As in Kafka, null asks for all tokens, and an "owner" of the request may have any part in a token.
		wanted := r.Owners == nil || named[t.Owner] || named[t.Requester] || slices.ContainsFunc(t.Renewers, isNamed)
		if wanted && (t.Involves(req.Principal.String()) || req.May(api.Describe, api.DelegationToken(t.ID)) ||
			req.May(api.DescribeTokens, api.User(principalOf(t.Owner)))) {
			resp.TokenDetails = append(resp.TokenDetails, tokenDetail(t))
		}
	}
	return resp
}

func principalOf(text string) (p api.Principal) {
	p.Type, p.Name, _ = strings.Cut(text, ":")
	return p
}

func tokenDetail(t tokens.Issued) kmsg.DescribeDelegationTokenResponseTokenDetail {
	owner, requester := principalOf(t.Owner), principalOf(t.Requester)
	d := kmsg.DescribeDelegationTokenResponseTokenDetail{
		TokenID: t.ID, HMAC: t.HMAC, IssueTimestamp: t.IssuedMs, ExpiryTimestamp: t.ExpiryMs, MaxTimestamp: t.MaxMs,
		PrincipalType: owner.Type, PrincipalName: owner.Name,
		TokenRequesterPrincipalType: requester.Type, TokenRequesterPrincipalName: requester.Name,
	}
	for _, text := range t.Renewers {
		renewer := principalOf(text)
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{
			PrincipalType: renewer.Type, PrincipalName: renewer.Name,
		})
	}
	return d
}
