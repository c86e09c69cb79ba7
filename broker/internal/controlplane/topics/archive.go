package topics

import (
	"errors"

	"gregor/internal/config"
)

// CheckArchivable refuses a configuration that asks for an archive on a broker without one.
func CheckArchivable(settings *config.Server, c *config.Topic) error {
	if c.Archive && settings.Archive.Dir == "" {
		return errors.New("gregor.archive=true needs a folder; set gregor.archive.dir on every broker and restart it")
	}
	return nil
}

// checkArchive lets a link keep an archive that is on already, so that the mirror still follows its source.
func (a *Admin) checkArchive(c *change) error {
	err := CheckArchivable(a.settings(), c.next)
	if err == nil || c.by == byLink && c.previous.Archive {
		return nil
	}
	return invalidConfig("%v", err)
}
