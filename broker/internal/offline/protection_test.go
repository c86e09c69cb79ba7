package offline_test

import (
	"testing"

	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
)

func TestOpenDrillWarnsAndOpenRestoreDoesNotStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.start(t.TempDir(), brokertest.WithUsers("admin")...)
		s.awaitBackup()
		old.Stop()

		dir := t.TempDir()
		drill := s.config(dir)
		drill.Force, drill.ReadOnly = false, true
		s.must(restore.Run(t.Context(), drill))
		s.wantText(s.report.String(), "Warning: the data was secured, and these settings open it: they lack logins")
		remembered, err := protection.Read(t.Context(), s.start(dir).Tree())
		s.must(err)
		s.want("the drill is secured", remembered.Secured(), false)

		dir = t.TempDir()
		s.must(restore.Run(t.Context(), s.config(dir)))
		s.wantText(s.report.String(), "a start with these settings will be refused")
		dataDir{path: dir}.embedded(t, func(tree meta.Tree) { remembered, err = protection.Read(t.Context(), tree) })
		s.must(err)
		s.want("logins are remembered", remembered.Listeners["SASL_PLAINTEXT"].SASL, true)
	})
}

func TestMomentFromBeforeTheAuthorizerStaysSecured(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		s.scope = "all"
		b := s.start(dir)
		s.want("creation", b.Dial().CreateTopic("t", 1).ErrorCode, 0)
		open := s.awaitBackup().At()
		b.Stop()
		b = s.start(dir, "authorizer.class.name", config.StandardAuthorizer, "super.users", "User:ANONYMOUS")
		s.awaitBackup()
		b.Stop()

		dir = t.TempDir()
		c := s.config(dir)
		c.At = open
		s.must(restore.Run(t.Context(), c))
		s.wantText(s.startError(dir), "lack an authorizer")
	})
}

func TestImportedACLsNeedAnAuthorizer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, d := newZooKeeper(t, content(1)...), newDataDir(t, 1)
		brokertest.Must(t, metatree.Ensure(t.Context(), z, "/kafka-acl/Topic/orders", []byte(`{"version":1,"acls":[]}`)))
		_, err := z.serve(d.tools(zkSetting)).Import(t.Context(), true)
		brokertest.Must(t, err)
		var remembered protection.State
		d.embedded(t, func(tree meta.Tree) { remembered, err = protection.Read(t.Context(), tree) })
		if err != nil || !remembered.Deny {
			t.Errorf("got %+v, %v", remembered, err)
		}
	})
}

// The manual's secured drill begins with gregor security init, which leaves a user in the directory.
func TestRestoreAfterSecurityInit(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		secure := []string{"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:ANONYMOUS"}
		s.startWith(t.TempDir(), "abc", secure...)
		s.awaitBackup()
		drill := s.config(dir, secure...)
		drill.Force, drill.ReadOnly = false, true
		tools := offline.Tools{Layers: []config.Layer{drill.Settings.Static()}}
		_, err := tools.EnsureUser(t.Context(), "admin", "secret")
		s.must(err)
		s.must(restore.Run(t.Context(), drill))
		s.wantText(s.startError(dir), "lack an authorizer")
		s.wantText(s.read(s.start(dir, secure...)), "ab")
	})
}

func TestSecurityInitAloneSecuresNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		secure := map[string]string{"log.dirs": dir, "authorizer.class.name": config.StandardAuthorizer}
		_, err := offline.Tools{Layers: []config.Layer{{Values: secure}}}.EnsureUser(t.Context(), "admin", "secret")
		brokertest.Must(t, err)
		brokertest.Start(t, dir)
	})
}
