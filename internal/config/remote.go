package config

import (
	"strings"
	"time"
)

// remote needs the log directories and the archive.
func (b *builder) remote() {
	s := b.server
	address := RemoteURL.Of(s)
	for _, implied := range []string{RemoteSystemEnable.Name(), RemoteBackup.Name()} {
		if address != "" && !s.given(implied) {
			s.values[implied] = true
		}
	}
	s.BackupInterval = 5 * time.Second
	if s.given(RemoteBackupInterval.Name()) {
		s.BackupInterval = RemoteBackupInterval.Of(s)
	}
	s.RemoteStore, s.Tiering = b.remoteStore(address)
	if RestoreIfEmpty.Of(s) != "false" && (!s.Tiering || s.InCluster()) {
		b.fail(RestoreIfEmpty.Name(), "is for a single broker with "+RemoteURL.Name()+
			"; restore a cluster with gregor backup restore on one node")
	}
	if !s.Tiering && address == "" && RemoteBackup.Of(s) {
		b.fail(RemoteBackup.Name(), "needs a store; set "+RemoteURL.Name())
	}
}

// remoteStore reports false if tiered storage is off. Without gregor.remote.url a problem only turns it off, because
// such a file was written for Apache Kafka, and releases without tiered storage started with it.
func (b *builder) remoteStore(address string) (store Store, enabled bool) {
	urlKey, enableKey := RemoteURL.Name(), RemoteSystemEnable.Name()
	var err error
	plugin := pluginSettingsOf(b.server)
	if address != "" {
		store, err = parseRemoteURL(address)
	}
	if err == nil && !RemoteSystemEnable.Of(b.server) {
		for name := range b.server.static.Values {
			if isPluginKey(name) || name == urlKey && address != "" {
				b.note(name, "has no effect: "+enableKey+" is false", false)
			}
		}
		return Store{}, false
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
	return Store{}, false
}
