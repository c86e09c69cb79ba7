package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func apiVersions(c *kafkatest.Client, version int16) *kmsg.ApiVersionsResponse {
	c.T.Helper()
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "test", "1"
	return kafkatest.Do[*kmsg.ApiVersionsResponse](c, version, r)
}

// finalized returns the level of transaction.version and the epoch in an ApiVersions response of v3 or later.
func finalized(c *kafkatest.Client, version int16) (level int16, epoch int64) {
	c.T.Helper()
	resp := apiVersions(c, version)
	for _, f := range resp.FinalizedFeatures {
		if f.Name == features.TransactionVersion {
			level = f.MaxVersionLevel
		}
	}
	return level, resp.FinalizedFeaturesEpoch
}

// wantFeatures compares the supported ranges, the finalized levels and their epoch.
func wantFeatures(c *kafkatest.Client, version int16, want string) {
	c.T.Helper()
	resp := apiVersions(c, version)
	var got string
	for _, f := range resp.SupportedFeatures {
		got += fmt.Sprintf("%s:%d-%d ", f.Name, f.MinVersion, f.MaxVersion)
	}
	for _, f := range resp.FinalizedFeatures {
		got += fmt.Sprintf("%s=%d ", f.Name, f.MaxVersionLevel)
	}
	got = strings.ReplaceAll(got, ".version", "") + fmt.Sprint("epoch ", resp.FinalizedFeaturesEpoch)
	got = strings.ReplaceAll(got, "eligible.leader.replicas", "elr")
	if got != want {
		c.T.Errorf("ApiVersions v%d has %s, want %s", version, got, want)
	}
}

func TestGroupFeatures(t *testing.T) {
	const ranges = "elr:1-1 group:0-1 kraft:1-1 metadata:33-33 share:0-2 streams:0-1 transaction:1-2 "
	const before = "elr=1 group=1 kraft=1 metadata=33 share=2 streams=1 transaction=1 epoch 1"
	const after = "elr=1 kraft=1 metadata=33 share=1 streams=1 transaction=1 epoch 2"
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	// This is what a version that had only transaction.version stored.
	b.StoreConfig(features.Path, map[string]string{features.TransactionVersion: "1", "epoch": "1"})
	b.Stop()
	b = brokertest.Start(t, dir)
	c := b.Dial()
	wantFeatures(c, 4, ranges+before)
	wantFeatures(c, 3, "elr:1-1 kraft:1-1 metadata:33-33 transaction:1-2 "+before)

	update := func(kind int8, group, share int16) int16 {
		r := kmsg.NewPtrUpdateFeaturesRequest()
		r.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: features.GroupVersion, MaxVersionLevel: group, UpgradeType: kind},
			{Feature: features.ShareVersion, MaxVersionLevel: share, UpgradeType: kind},
		}
		return kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 2, r).ErrorCode
	}
	if code := update(kafkatest.SafeDowngrade, 0, 1); code != 0 {
		t.Errorf("downgrade: error %d", code)
	}
	if code := update(kafkatest.Upgrade, 1, 3); code != kerr.InvalidUpdateVersion.Code {
		t.Errorf("upgrade to an unknown level: error %d", code)
	}
	wantFeatures(c, 4, ranges+after)
	b.Stop()
	wantFeatures(brokertest.Start(t, dir).Dial(), 4, ranges+after)
}

// Clients see a new level at once, each change raises the epoch, and both survive a restart.
func TestFeatureLevels(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	change := func(level int16, kind int8, validate bool) int16 {
		r := kmsg.NewPtrUpdateFeaturesRequest()
		r.FeatureUpdates,
			r.ValidateOnly = []kmsg.UpdateFeaturesRequestFeatureUpdate{kafkatest.FeatureUpdate(level, false, kind)},
			validate
		return kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 2, r).ErrorCode
	}
	for _, step := range []struct {
		level    int16
		kind     int8
		validate bool
		code     int16
		told     int16
		epoch    int64
	}{
		{2, kafkatest.Upgrade, false, 0, 2, 0},
		{1, kafkatest.SafeDowngrade, true, 0, 2, 0},
		{0, kafkatest.UnsafeDowngrade, false, kerr.InvalidUpdateVersion.Code, 2, 0},
		{1, kafkatest.SafeDowngrade, false, 0, 1, 1},
		{2, kafkatest.Upgrade, false, 0, 2, 2},
		{1, kafkatest.UnsafeDowngrade, false, 0, 1, 3},
	} {
		if got := change(step.level, step.kind, step.validate); got != step.code {
			t.Errorf("%+v: error %d", step, got)
		}
		for _, version := range []int16{3, 4, 5} {
			if level, epoch := finalized(c, version); level != step.told || epoch != step.epoch {
				t.Errorf("%+v: v%d is told level %d of epoch %d", step, version, level, epoch)
			}
		}
	}
	b.Stop()
	b = brokertest.Start(t, dir)
	c = b.Dial()
	if level, epoch := finalized(c, 4); level != 1 || epoch != 3 {
		t.Errorf("after a restart: level %d of epoch %d", level, epoch)
	}
	change(2, kafkatest.Upgrade, false)
	if level, epoch := finalized(c, 4); level != 2 || epoch != 4 {
		t.Errorf("up again: level %d of epoch %d", level, epoch)
	}
}

// A cluster on ZooKeeper may have Apache Kafkas, so it offers level 2 only after an upgrade.
func TestFeatureLevelOnZooKeeper(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Controller().Dial()
		if level, epoch := finalized(c, 4); level != 1 || epoch != 0 {
			t.Errorf("at first: level %d of epoch %d", level, epoch)
		}
		r := kmsg.NewPtrUpdateFeaturesRequest()
		r.FeatureUpdates = append(r.FeatureUpdates, kafkatest.FeatureUpdate(2, false, kafkatest.Upgrade))
		code := kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 2, r).ErrorCode
		if level, epoch := finalized(c, 4); code != 0 || level != 2 || epoch != 1 {
			t.Errorf("after an upgrade with error %d: level %d of epoch %d", code, level, epoch)
		}
	})
}

// An unsupported level is not mistaken for another.
func TestFeatureFromTheFuture(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	brokertest.EditConfig(t, b.Controller(), features.Path, kafkatest.TransactionVersion, "9")
	b.Stop()
	again := brokertest.New(t, broker.Config{}, dir)
	if err := again.Start(t.Context()); err == nil ||
		!strings.Contains(err.Error(), `transaction.version is finalized at "9"`) {
		t.Errorf("started: %v", err)
	}
	again.Stop()
}

// Refresh applies what another broker finalized, unless the level is unsupported or the metadata has been emptied.
func TestFeatureOfAnotherBroker(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	levels := brokertest.Part[*features.Levels](b)
	finalize := func(level, epoch string) {
		t.Helper()
		brokertest.EditConfig(t, b.Controller(), features.Path, kafkatest.TransactionVersion, level)
		brokertest.EditConfig(t, b.Controller(), features.Path, "epoch", epoch)
	}
	refresh := func(fails bool, level int16, epoch int64) {
		t.Helper()
		if err := levels.Refresh(t.Context()); (err != nil) != fails {
			t.Errorf("the refresh ended with %v", err)
		}
		if l, e := finalized(b.Dial(), 4); l != level || e != epoch {
			t.Errorf("level %d of epoch %d is told, want %d of %d", l, e, level, epoch)
		}
	}
	finalize("1", "7")
	refresh(false, 1, 7)
	finalize("9", "8")
	refresh(true, 1, 7)
	err := b.Tree().Multi(t.Context(), meta.DeleteOp(features.Path, meta.AnyVersion),
		meta.DeleteOp(meta.ClusterIDPath, meta.AnyVersion))
	if err != nil {
		t.Fatal(err)
	}
	refresh(true, 1, 7)
}

func setLevel(c *kafkatest.Client, feature string, level int16, kind int8) int16 {
	c.T.Helper()
	r := kmsg.NewPtrUpdateFeaturesRequest()
	r.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: feature, MaxVersionLevel: level, UpgradeType: kind},
	}
	return kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 2, r).ErrorCode
}

func TestFeaturesWithOneLevel(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	levels := map[string]int16{"metadata.version": 33, "kraft.version": 1, "eligible.leader.replicas.version": 1}
	for name, level := range levels {
		kafkatest.WantCode(t, name, setLevel(c, name, level+1, kafkatest.Upgrade), kerr.InvalidUpdateVersion)
		kafkatest.WantCode(t, name, setLevel(c, name, level-1, kafkatest.UnsafeDowngrade), kerr.InvalidUpdateVersion)
		if code := setLevel(c, name, level, kafkatest.Upgrade); code != 0 {
			t.Errorf("upgrade of %s to its level: error %d", name, code)
		}
	}
	if _, epoch := finalized(c, 4); epoch != 0 {
		t.Errorf("%d changes were stored", epoch)
	}
}

func TestStreamsFeatureWaitsForABrokerWithoutIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()
		cluster.CreateTopic("t", []int32{0, 1, 2})
		b := cluster.Controller()
		c := b.Dial()
		isOn := func(c *kafkatest.Client) bool {
			return slices.ContainsFunc(apiVersions(c, 4).FinalizedFeatures,
				func(f kmsg.ApiVersionsResponseFinalizedFeature) bool { return f.Name == features.StreamsVersion })
		}
		isOnAfterRestart := func() bool {
			cluster.Brokers[1].Stop()
			return isOn(cluster.StartWith(1, broker.Config{}).Dial())
		}
		lacking, _, err := b.Tree().Get(t.Context(), meta.BrokerPath(2))
		if err != nil {
			t.Fatal(err)
		}
		lacking = []byte(strings.Replace(string(lacking), features.GroupProtocols, "other", 1))
		cluster.Brokers[2].Stop()
		if !isOnAfterRestart() {
			t.Error("off while a broker of this version is down")
		}

		b.Change(meta.CreateOp(meta.BrokerPath(2), lacking, meta.Ephemeral))
		waittest.For(t, func() bool {
			known, _ := metanode.KnownBrokers(t.Context(), b.Tree())
			return slices.Contains(known[2].Capabilities, "other") && !isOn(c)
		})
		wantFeatures(c, 4, "elr:1-1 group:0-1 share:0-2 streams:0-1 transaction:1-2 elr=1 group=1 share=2 transaction=1 epoch 0")
		kafkatest.WantCode(t, "upgrade", setLevel(c, features.StreamsVersion, 1, kafkatest.Upgrade), kerr.InvalidUpdateVersion)
		b.Change(meta.DeleteOp(meta.BrokerPath(2), meta.AnyVersion))
		if isOnAfterRestart() {
			t.Error("on while the broker without it is down")
		}

		cluster.Start(2)
		waittest.For(t, func() bool { return isOn(c) })
	})
}
