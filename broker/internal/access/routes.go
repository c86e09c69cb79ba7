package access

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/configsync"
)

// credentialStore has the SCRAM credentials.
type credentialStore struct {
	control *controller.Controller
	users   *configsync.Mirror
	logger  *slog.Logger
}

// Routes returns the routes of the requests. Users mirrors the configuration nodes of users.
func Routes(control *controller.Controller, users *configsync.Mirror, logger *slog.Logger) []api.Route {
	scram := &credentialStore{control: control, users: users, logger: logger}
	return []api.Route{
		{Key: kmsg.CreateDelegationToken, MaxVersion: 3, Handle: api.Respond(handleCreateToken)},
		{Key: kmsg.RenewDelegationToken, MaxVersion: 2, Handle: api.Respond(handleRenewToken)},
		{Key: kmsg.ExpireDelegationToken, MaxVersion: 2, Handle: api.Respond(handleExpireToken)},
		{Key: kmsg.DescribeDelegationToken, MaxVersion: 3, Handle: api.Respond(handleDescribeTokens)},
		{Key: kmsg.DescribeUserSCRAMCredentials, Handle: api.Respond(scram.handleDescribe)},
		{Key: kmsg.AlterUserSCRAMCredentials, Handle: api.Respond(scram.handleAlter)},
	}
}
