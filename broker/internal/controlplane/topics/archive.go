package topics

import (
	"errors"

	"gregor/broker/config"
)

// CheckArchivable refuses a configuration that asks for an archive on a broker without one.
func CheckArchivable(settings *config.Server, c *config.Topic) error {
	if c.Archive && settings.Archive.Dir == "" {
		return errors.New("gregor.archive=true needs a folder; set gregor.archive.dir on every broker and restart it")
	}
	return nil
}
