package main

import (
	"log/slog"
	"net/url"
	"slices"
	"strings"

	"gregor/broker"
	"gregor/internal/config"
	"gregor/internal/files/ownership"
	"gregor/log/mounts"
)

// dataDirs returns the lasting directories of a broker. It returns none for wrong settings, which are reported later.
func dataDirs(layers []config.Layer) []string {
	conf, _, err := config.NewServer(layers...)
	if err != nil || config.Merge(layers...)[temporaryKey] == "true" {
		return nil
	}
	if conf.MetadataLogDir != "" {
		return append(conf.LogDirs, conf.MetadataLogDir)
	}
	return conf.LogDirs
}

// newBroker fails if the disk of the data in dirs is not mounted. Under root, the broker creates its files as the owner
// of that data.
func newBroker(c broker.Config, dirs, environ []string) (b *broker.Broker, err error) {
	if c.FS, err = mounts.Guard(dirs, c.Logger); err != nil {
		return nil, err
	}
	needed := slices.Clone(dirs)
	if folder := backupFolder(c.Layers); folder != "" && restoresIfEmpty(c.Layers) {
		needed = append(needed, folder)
		if err := mounts.CheckBackup(dirs, folder); err != nil {
			return nil, err
		}
	}
	if err := mounts.Remember(needed, environ); err != nil {
		c.Logger.Warn("cannot record which disks hold the data; list them in /etc/fstab", "error", err)
	}
	adoptOwner(dirs, c.Logger)
	if b, err = broker.New(c); err != nil {
		return nil, wrongSetting{err}
	}
	return b, nil
}

// adoptOwnerOfBackup is for a restore. A new disk still belongs to root, so the backup's folder may be all that shows
// the broker's user.
func adoptOwnerOfBackup(tools *broker.MetadataTools, dirs []string) {
	if folder := backupFolder(tools.Layers); folder != "" {
		adoptOwner(append(slices.Clip(dirs), folder), tools.Logger)
	}
}

// backupFolder returns "" unless the remote store is a folder.
func backupFolder(layers []config.Layer) string {
	store, err := url.Parse(strings.TrimSpace(config.Merge(layers...)["gregor.remote.url"]))
	if err != nil || store.Scheme != "file" {
		return ""
	}
	return store.Path
}

func restoresIfEmpty(layers []config.Layer) bool {
	value := strings.TrimSpace(config.Merge(layers...)["gregor.backup.restore.if.empty"])
	return value != "" && !strings.EqualFold(value, "false")
}

func adoptOwner(dirs []string, logger *slog.Logger) {
	if err := ownership.Adopt(dirs...); err != nil {
		logger.Warn("new files will belong to root", "reason", err)
	}
}
