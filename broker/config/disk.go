package config

func diskKeys() []key { return nil }

// Disk has the watermarks of the log directories.
type Disk struct{}

func (b *builder) disk() {}
