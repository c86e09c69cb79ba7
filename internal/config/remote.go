package config

import (
	"strings"
	"time"

	"gregor/internal/config/setting"
)

// remote needs the log directories and the archive.
func (b *builder) remote() {
	s := b.server
	address := setting.RemoteURL.Of(s)
	for _, implied := range []string{setting.RemoteSystemEnable.Name, setting.RemoteBackup.Name} {
		if address != "" && !s.given(implied) {
			s.values[implied] = true
		}
	}
	setting.BackupInterval.Set(s.values, 5*time.Second)
	if s.given(setting.RemoteBackupInterval.Name) {
		setting.BackupInterval.Set(s.values, setting.RemoteBackupInterval.Of(s))
	}
	store, enabled := b.remoteStore(address)
	setting.Tiering.Set(s.values, enabled)
	setting.RemoteStore.Set(s.values, store)
	if setting.RestoreIfEmpty.Of(s) != "false" && (!enabled || s.InCluster()) {
		b.fail(setting.RestoreIfEmpty.Name, "is for a single broker with "+setting.RemoteURL.Name+
			"; restore a cluster with gregor backup restore on one node")
	}
	if !enabled && address == "" && setting.RemoteBackup.Of(s) {
		b.fail(setting.RemoteBackup.Name, "needs a store; set "+setting.RemoteURL.Name)
	}
}

// remoteStore reports false if tiered storage is off. Without gregor.remote.url a problem only turns it off, because
// such a file was written for Apache Kafka, and releases without tiered storage started with it.
func (b *builder) remoteStore(address string) (store setting.Store, enabled bool) {
	urlKey, enableKey := setting.RemoteURL.Name, setting.RemoteSystemEnable.Name
	var err error
	plugin := pluginSettingsOf(b.server)
	if address != "" {
		store, err = parseRemoteURL(address)
	}
	if err == nil && !setting.RemoteSystemEnable.Of(b.server) {
		for name := range b.server.static.Values {
			if isPluginKey(name) || name == urlKey && address != "" {
				b.note(name, "has no effect: "+enableKey+" is false", false)
			}
		}
		return setting.Store{}, false
	}
	if err == nil {
		err = plugin.complete(&store)
	}
	if err == nil {
		err = checkStore(store, b.server)
	}
	switch {
	case err == nil:
		return store, true
	case address == "":
		b.warn(enableKey, "is ignored, and tiered topics are refused: "+err.Error())
	default:
		shown, _, _ := strings.Cut(address, "?") // a wrong URL may hold a secret
		if strings.Contains(address, "@") {
			shown = "[hidden]"
		}
		b.errs = append(b.errs, &ValueError{Key: urlKey, Value: shown, Origin: b.origin[urlKey], Problem: err.Error()})
	}
	return setting.Store{}, false
}
