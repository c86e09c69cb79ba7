package accessview

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl"
	"gregor/internal/admin/declared"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/wire"
)

// Config is what the answers need.
type Config struct {
	NodeID int32
	ACLs   *authorizer.Authorizer // nil without an authorizer
	Audit  *audit.Log
	// Declared returns the state that the next start applies, or nil.
	Declared func() *declared.State
	// NodeLogin returns the SCRAM password with which this broker logs in at the others, or nil.
	NodeLogin func() *sasl.Login
	// NodeUser returns the user that it logs in as, or "" if that is not known.
	NodeUser    func() string
	Connections func() []wire.Connection
}

// Register makes the registry answer the questions of this package.
func Register(r *relay.Registry, c Config) {
	relay.Answer(r, denialsQuestion, c.denials)
	relay.Answer(r, protocol.JudgeAccess, c.judge)
	relay.AnswerLocally(r, editQuestion, c.judgeEdit)
}

// check returns an error unless there is an authorizer and the sender has a right on the cluster.
func (c Config) check(req api.Request, op kmsg.ACLOperation) error {
	if c.ACLs == nil {
		return errNoAuthorizer()
	}
	return req.Check(op, api.Cluster())
}

func errNoAuthorizer() error {
	return kafkaerr.New(kerr.SecurityDisabled, "the broker has no authorizer, so everyone may do everything; "+
		"to use ACLs, restart it with authorizer.class.name=%s", config.StandardAuthorizer)
}
