package credentialapi

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/internal/meta"
)

// Handlers serves the requests. Its exported fields must be set, and do not change.
type Handlers struct {
	Controller *controller.Controller
	Tree       meta.Tree
	// Users mirrors the configuration nodes of users.
	Users *configsync.Mirror
	// Tokens is nil if delegation tokens are turned off.
	Tokens *tokens.Store
	Audit  *audit.Log
	Logger *slog.Logger

	tokenFailures loglimit.Limiter
}

// Routes returns the routes of the requests.
func (h *Handlers) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.CreateDelegationToken, MaxVersion: 3, Handle: api.Respond(h.handleCreateToken)},
		{Key: kmsg.RenewDelegationToken, MaxVersion: 2, Handle: api.Respond(h.handleRenewToken)},
		{Key: kmsg.ExpireDelegationToken, MaxVersion: 2, Handle: api.Respond(h.handleExpireToken)},
		{Key: kmsg.DescribeDelegationToken, MaxVersion: 3, Handle: api.Respond(h.handleDescribeTokens)},
		{Key: kmsg.DescribeUserSCRAMCredentials, Handle: api.Respond(h.handleDescribeSCRAM)},
		{Key: kmsg.AlterUserSCRAMCredentials, Handle: api.Respond(h.handleAlterSCRAM)},
	}
}
