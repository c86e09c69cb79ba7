package main

import (
	"fmt"
	"log/slog"
	"slices"

	"gregor/broker/config"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
)

// containerFile returns the settings file that layers has read.
func (o *options) containerFile(layers []config.Layer, container *kafkaenv.Container) kafkaenv.File {
	if o.file == "" {
		return kafkaenv.File{}
	}
	i := slices.IndexFunc(layers, func(l config.Layer) bool { return l.Origin == o.file })
	return kafkaenv.File{Layer: layers[i], Named: o.file != container.SettingsFile()}
}

// checkMountedFile refuses a container that has lost the file which secured the data in dirs.
func (o *options) checkMountedFile(layers []config.Layer, dirs, environ []string) error {
	container := kafkaenv.InImage(environ)
	if container == nil || len(dirs) == 0 {
		return nil
	}
	file := o.containerFile(layers, container)
	file.Named = o.file != "" && !o.fileIsMounted // the flag counts even for a file that would be found without it
	if err := kafkaenv.CheckProtection(dirs, file); err != nil || !o.defaultVolume {
		return err
	}
	for _, dir := range container.SecuredElsewhere(dirs[0]) {
		if kafkaenv.CheckProtection([]string{dir}, file) != nil {
			return fmt.Errorf("%s has a broker's data, but the settings file that secured it is missing; mount it again, "+
				"or set GREGOR_LOG_DIRS=%s for a new, empty broker", dir, dirs[0])
		}
	}
	return nil
}

// noteMountedFile prepares that check for the next start.
func (o *options) noteMountedFile(layers []config.Layer, dirs, environ []string, logger *slog.Logger) {
	container := kafkaenv.InImage(environ)
	if container == nil {
		return
	}
	if err := kafkaenv.NoteProtection(dirs, o.containerFile(layers, container)); err != nil {
		logger.Warn("cannot note which file secures the broker; name it with --config", "error", err)
	}
}

// NoteSecured implements security.Settings.
func (b *brokerSettings) NoteSecured(dirs []string, path string) error {
	container := kafkaenv.InImage(b.streams.environ)
	if container == nil {
		return nil
	}
	file, err := config.ReadFile(path)
	if err != nil {
		return err
	}
	return kafkaenv.NoteProtection(dirs, kafkaenv.File{Layer: file, Named: path != container.SettingsFile()})
}
