package main

import (
	"log/slog"
	"slices"

	"gregor/broker/config"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
)

// mountedFile returns the settings file that the image finds by itself, or the zero value. It reports false if --config
// names another.
func (o *options) mountedFile(layers []config.Layer, container *kafkaenv.Container) (config.Layer, bool) {
	if o.file == "" || !o.fileIsMounted && o.file != container.SettingsFile() {
		return config.Layer{}, o.file == ""
	}
	return layers[slices.IndexFunc(layers, func(l config.Layer) bool { return l.Origin == o.file })], true
}

// checkMountedFile refuses a container that has lost the file which secured the data in dirs.
func (o *options) checkMountedFile(layers []config.Layer, dirs, environ []string) error {
	container := kafkaenv.InImage(environ)
	if container == nil || len(dirs) == 0 {
		return nil
	}
	file, ok := o.mountedFile(layers, container)
	if !ok {
		return nil
	}
	if o.defaultVolume {
		dirs = append(container.SecuredElsewhere(dirs[0]), dirs...)
	}
	return kafkaenv.CheckProtection(dirs, file)
}

// noteMountedFile prepares that check for the next start.
func (o *options) noteMountedFile(layers []config.Layer, dirs, environ []string, logger *slog.Logger) {
	container := kafkaenv.InImage(environ)
	if container == nil {
		return
	}
	file, _ := o.mountedFile(layers, container)
	if err := kafkaenv.NoteProtection(dirs, file); err != nil {
		logger.Warn("cannot note which file secures the broker; name it with --config", "error", err)
	}
}

// NoteSecured implements security.Settings.
func (b *brokerSettings) NoteSecured(dirs []string, path string) error {
	container := kafkaenv.InImage(b.streams.environ)
	if container == nil || path != container.SettingsFile() {
		return nil
	}
	file, err := config.ReadFile(path)
	if err != nil {
		return err
	}
	return kafkaenv.NoteProtection(dirs, file)
}
