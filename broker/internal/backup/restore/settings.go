package restore

import (
	"cmp"
	"slices"
	"strconv"

	"gregor/broker/internal/backup"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// expires reports whether a topic gets records that retention may delete.
func (t *topic) expires() bool {
	return (t.tiered || t.continuous) && systemtopic.Named(t.name) == nil && t.config["cleanup.policy"] != "compact"
}

// keepRetention gives a topic with records its old retention as its own, if the new broker's default is shorter. Otherwise a
// lost configuration file would cost the records in the bucket.
func (p *plan) keepRetention() error {
	dynamic, err := p.backup.Tree.Config(meta.DefaultBrokerConfigPath)
	if err != nil {
		return err
	}
	for _, t := range p.topics {
		if t.expires() && p.NoRetention {
			t.config["retention.ms"], t.config["retention.bytes"] = "-1", "-1"
		}
	}
	var changed []string
	for _, old := range p.backup.Tiered {
		t := p.topic(old.Topic)
		if t.partition(old.Index) == nil || !t.tiered && !t.continuous {
			continue
		}
		part := t.partitions[old.Index]
		if part.old = old; !p.IgnoreLogStart {
			part.Start = old.LogStart
		}
		if !t.expires() {
			continue
		}
		now := p.Settings.Defaults
		for key, limits := range map[string][2]int64{
			"retention.ms": {old.RetentionMs, now.RetentionMs}, "retention.bytes": {old.RetentionBytes, now.RetentionBytes},
		} {
			if t.config[key] == "" && dynamic["log."+key] == "" && uint64(limits[1]) < uint64(limits[0]) { // -1 is no limit
				t.config[key], changed = strconv.FormatInt(limits[0], 10), append(changed, t.name)
			}
		}
	}
	if changed != nil {
		p.notef("These settings have a shorter retention than the old cluster had, so the old one is set on: %s.",
			listed(slices.Compact(changed)))
	}
	return nil
}

// inheritBackupSettings exempts the backup's own settings from a restore of the past. Those of an erasure would delete
// the later moments at the start.
func (p *plan) inheritBackupSettings(newest backup.Tree) error {
	keys, err := p.backup.Tree.Config(meta.DefaultBrokerConfigPath)
	current, errCurrent := newest.Config(meta.DefaultBrokerConfigPath)
	if err := cmp.Or(err, errCurrent); err != nil {
		return err
	}
	for _, name := range []string{config.BackupRetention.Name(), config.BackupScope.Name()} {
		delete(keys, name)
		if value, set := current[name]; set {
			keys[name] = value
		}
	}
	p.backup.Tree[meta.DefaultBrokerConfigPath] = meta.EncodeConfig(keys)
	p.backup.RetentionMs = p.newest.RetentionMs
	return nil
}

// keepPast does for the moments what keepRetention does for the records, unless the new settings name a retention.
func (p *plan) keepPast() error {
	name, old := config.BackupRetention.Name(), p.backup.RetentionMs
	keys, err := p.backup.Tree.Config(meta.DefaultBrokerConfigPath)
	given := keys[name] != "" || p.Settings.Static().Values[name] != ""
	if err != nil || given || old <= config.BackupRetention.Of(p.Settings).Milliseconds() {
		return err
	}
	keys[name] = strconv.FormatInt(old, 10)
	p.backup.Tree[meta.DefaultBrokerConfigPath] = meta.EncodeConfig(keys)
	p.notef("The old cluster had %s=%d, which becomes a dynamic setting so that its moments stay.", name, old)
	return nil
}
