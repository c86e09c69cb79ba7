package securitycheck

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"

	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const authorizerKey = "authorizer.class.name"

// checkProtection applies the rule of a start to the effective settings. It returns an error only if the metadata
// cannot be read.
func (c *checker) checkProtection(ctx context.Context, tree meta.Tree) error {
	remembered, err := protection.Read(ctx, tree)
	if err != nil || !remembered.Secured() {
		return err
	}
	nodeID := c.nodeID()
	conf, err := dynconfig.Effective(ctx, c.conf, tree, nodeID, slog.New(slog.DiscardHandler))
	if err != nil {
		c.fail(err)
		return nil
	}
	remembered = remembered.For(nodeID)
	if conf.InCluster() {
		told, err := clustersettings.ProtectionToldBy(ctx, tree, nodeID)
		if err != nil {
			return err
		}
		remembered = remembered.AfterRunWith(told)
	}
	refusal := remembered.Check(conf)
	c.fail(refusal)
	c.LacksProtection = refusal != nil
	for _, gap := range remembered.Gaps(conf) {
		if gap.Meant && gap.Opens() {
			c.warnf("these settings open secured data: they give up %s", gap.What())
		}
	}
	return nil
}

// nodeID returns the id that a start would take from the log directories, if the settings name none.
func (c *checker) nodeID() int32 {
	if c.conf.NodeID >= 0 {
		return c.conf.NodeID
	}
	for _, dir := range metadatadir.SearchPath(c.conf) {
		if id, err := logdir.IdentityOf(vfs.OS(), dir); err == nil && id.BrokerID >= 0 {
			return id.BrokerID
		}
	}
	return -1
}

// peekAtProtection is checkProtection for gregor config check, which must work whatever the state of the data is.
func (c *checker) peekAtProtection(ctx context.Context, view func(func(meta.Tree) error) error) {
	if ctx.Err() != nil {
		return
	}
	err := view(func(tree meta.Tree) error { return c.checkProtection(ctx, tree) })
	if err == nil {
		return
	}
	if lost := c.lostAuthorizer(); lost != nil {
		c.warnf("%v", lost)
	}
	const unread = "the settings were not compared with those that have secured the data, if any have"
	switch {
	case errors.Is(err, fs.ErrNotExist): // the broker has never started, or not on this machine
	case errors.Is(err, logdir.ErrInUse):
		add(&c.Notes, "the broker is running, so "+unread+"; gregor config reload compares them")
	case errors.Is(err, fs.ErrPermission):
		add(&c.Notes, "the metadata cannot be read, so "+unread+"; run this command as the broker's user")
	default:
		add(&c.Notes, unread+"; gregor security check compares them")
	}
}

// lostAuthorizer stands in for checkProtection where the metadata is not read, as while the broker runs.
func (c *checker) lostAuthorizer() error {
	users := c.conf.Lookup("", "", "super.users")
	if users.Value == "" || c.conf.Lookup("", "", authorizerKey).Given() {
		return nil
	}
	return users.Errorf("needs an authorizer, whose line was probably lost, and secured data does not start without "+
		"it; set %s=%s, or to allow every request, write %[1]s=", authorizerKey, config.StandardAuthorizer)
}
