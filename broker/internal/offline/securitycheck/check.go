package securitycheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/admin/declared"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Input is the broker to check.
type Input struct {
	// Layers are the static settings, the strongest first.
	Layers []config.Layer
	// Refusal is the error of broker.New for these layers or of their declared state, if there is one.
	Refusal error
	// Declared is the state that a start applies, or nil.
	Declared *declared.State
	// OnlyFiles limits the check to the settings, their files and the remote store, and the report to what a start would
	// refuse or log. View then serves only to compare them with what the data remembers, and Empty is not used.
	OnlyFiles bool
	// View calls its argument with the broker's metadata, or with an empty tree if it has never started.
	View func(func(meta.Tree) error) error
	// Empty is a tree without nodes. It stands in for metadata that cannot be read.
	Empty meta.Tree
}

type checker struct {
	Report
	conf   *config.Server
	logger *slog.Logger
	logins *sasl.Set
	// stores is nil if the TLS settings have an error.
	stores *tlsconfig.Update
	// loginsBuilt is false if the SASL settings have an error.
	loginsBuilt bool
	// users has the mechanisms of each SCRAM user. It is nil if the metadata could not be read.
	users map[string][]string
	// acceptedByKDC has the listeners whose keytab has logged in.
	acceptedByKDC []string
}

// Run checks a broker.
func Run(ctx context.Context, in Input) Report {
	c := &checker{Report: Report{Listeners: []Listener{}, Errors: []string{}, Warnings: []string{}, Notes: []string{}}}
	conf, notes, err := config.NewServer(in.Layers...)
	c.checkNotes(notes, in.OnlyFiles)
	if c.fail(cmp.Or(err, in.Refusal)); err != nil {
		return c.Report
	}
	c.conf, c.logger = conf, slog.New(warningLog{&c.Report})
	c.logins = sasl.NewSet(c.logger, time.Now)
	defer c.logins.Close()
	if in.OnlyFiles {
		c.checkOnlyFiles()
		c.peekAtProtection(ctx, in.View)
		c.checkRemoteStore(ctx)
		return c.Report
	}
	c.logins.KeepPasswords()
	c.loadListeners()
	if err := in.View(func(tree meta.Tree) error { return c.readMetadata(ctx, tree, in.Declared) }); err != nil {
		c.users = nil
		c.explainUnread(err)
		c.fail(c.lostAuthorizer())
		c.fail(c.checkAuthorizer(ctx, in.Empty))
	}
	c.checkKDC(ctx)
	c.checkListeners(ctx)
	c.checkMetrics()
	c.checkRemoteEndpoint()
	c.checkSecretFiles(in.Layers)
	return c.Report
}

// loadListeners reads what a start reads before it binds the listeners.
func (c *checker) loadListeners() {
	commit, err := c.logins.Prepare(c.conf)
	if c.fail(err); err == nil {
		commit()
		c.loginsBuilt = true
	}
	certificates := tlsconfig.NewSet(c.logger)
	certificates.KeepRevocationsIn(vfs.OS(), c.conf.LogDirs)
	c.stores, err = certificates.Prepare(c.conf)
	c.fail(err)
	if l := c.logins.Listener(c.conf.InterBrokerListener); l != nil && c.conf.InCluster() {
		_, err := l.Client(c.peerMechanism())
		c.fail(err)
	}
}

// checkOnlyFiles gives no advice, so that its errors are those of a start.
func (c *checker) checkOnlyFiles() {
	c.logins.StayOffline()
	if c.loadListeners(); c.stores != nil {
		c.stores.LogWarnings()
		if c.conf.InCluster() {
			c.fail(c.stores.Listener(c.conf.InterBrokerListener).CheckNotExpired())
		}
	}
	if c.conf.ZooKeeper.Connect != "" {
		err := zookeeper.CheckSettings(c.conf, c.logger)
		c.fail(err)
	}
}

// checkNotes includes unknown keys, since a misspelled one may have been meant to protect something.
func (c *checker) checkNotes(notes config.Report, all bool) {
	for _, n := range notes.Warnings {
		c.warnf("%s", n)
	}
	for _, n := range notes.Notes {
		if n.Unknown {
			c.warnf("%s", n)
		} else if all || concernsSecurity(n.Key) {
			add(&c.Notes, n.String())
		}
	}
}

func concernsSecurity(key string) bool {
	words := []string{"listeners", "security", "ssl.", "sasl.", "super.users", "acl", "authorizer", "delegation.token"}
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(key, word) })
}

func (c *checker) explainUnread(err error) {
	const unread = "SCRAM users, ACLs and settings that were set at run time were not checked"
	switch {
	case errors.Is(err, logdir.ErrInUse):
		add(&c.Notes, "the broker is running, so "+unread+"; ask it with gregor security user list and "+
			"gregor security acl list")
	case errors.Is(err, fs.ErrPermission):
		c.warnf("%s (%v); run this command as the broker's user", unread, err)
	default:
		c.fail(fmt.Errorf("cannot read the metadata: %w", err))
	}
}

func (c *checker) readMetadata(ctx context.Context, tree meta.Tree, state *declared.State) (err error) {
	stored := scram.Offline{Tree: tree}
	if c.users, err = stored.List(ctx); err != nil {
		return err
	}
	for _, user := range slices.Sorted(maps.Keys(c.users)) {
		keys, err := stored.Config(ctx, user)
		if err != nil {
			return err
		}
		if err := c.logins.Users().Set(user, keys); err != nil {
			c.warnf("the user %s cannot log in (%v); set the password again with gregor security user create --replace",
				user, err)
		}
	}
	if err := c.addInitialUsers(ctx, stored); err != nil {
		return err
	}
	if err := c.checkPeerLogin(ctx, stored); err != nil {
		return err
	}
	if state != nil { // only now, because the nodes must log in to each other before they can apply it
		for user, password := range state.Passwords() {
			c.addUser(user, password)
		}
	}
	if err := c.checkDynamicSettings(ctx, tree); err != nil {
		return err
	}
	if err := c.checkProtection(ctx, tree); err != nil {
		return err
	}
	return c.checkAuthorizer(ctx, tree)
}

// checkDynamicSettings names the stored keys that make the file an incomplete picture.
func (c *checker) checkDynamicSettings(ctx context.Context, tree meta.Tree) error {
	names := []string{controller.ClusterDefault, controller.BrokerName(c.conf.NodeID)}
	if c.conf.NodeID < 0 { // any of them may be this broker
		names, _ = tree.Children(ctx, strings.TrimSuffix(controller.BrokerConfigPath(""), "/"))
	}
	for _, name := range names {
		data, _, err := tree.Get(ctx, controller.BrokerConfigPath(name))
		if errors.Is(err, meta.ErrNoNode) || err == nil && len(data) == 0 {
			continue
		}
		var keys map[string]string
		if err == nil {
			keys, err = meta.DecodeConfig(data)
		}
		if err != nil {
			return err
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			if concernsSecurity(key) {
				c.warnf("%s was set at run time for broker %s, and this check does not cover that value; "+
					"move it to the file, and remove it with gregor config set --unset", key, name)
			}
		}
	}
	return nil
}

// checkAuthorizer returns an error only if the ACLs cannot be read.
func (c *checker) checkAuthorizer(ctx context.Context, tree meta.Tree) error {
	acls, err := authorizer.Start(ctx, authorizer.Config{
		Jobs:        jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
		Settings:    c.conf,
		Tree:        struct{ meta.Tree }{tree}, // not as a session, whose changes it would follow
		SameCluster: func(context.Context) error { return nil },
		Logger:      c.logger,
		Now:         time.Now,
	})
	if err != nil {
		return err
	}
	defer acls.Close()
	settings := c.conf.Authorization
	c.Authorizer = &Authorizer{Enabled: settings.Enabled, AllowIfNoACL: settings.AllowIfNoACL, SuperUsers: []SuperUser{}}
	if acls == nil {
		return nil
	}
	for _, principal := range settings.SuperUsers {
		c.Authorizer.SuperUsers = append(c.Authorizer.SuperUsers, SuperUser{principal, c.describeLogin(acls, principal)})
	}
	if c.users != nil {
		c.Authorizer.ACLs = new(acls.Len())
		if c.loginsBuilt {
			c.fail(acls.CheckSuperUsers(c.logins.MayLogIn))
		}
	}
	return nil
}

func (c *checker) describeLogin(acls *authorizer.Authorizer, principal string) string {
	switch way := acls.WayIn(principal, c.logins.MayLogIn); {
	case way != "":
		return "can log in " + way
	case c.users == nil || !c.loginsBuilt:
		return "not checked"
	}
	return "CANNOT log in"
}
