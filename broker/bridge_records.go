package broker

import "gregor/broker/internal/maintenance"

type cleanerBridge struct{ *maintenance.Manager }

func (c cleanerBridge) settingsChanged() { c.ConfigChanged() }
func (b *Broker) configChanged()         { b.maintenance.TopicsChanged() }
func (b *Broker) retentionChanged()      { b.maintenance.CheckRetention() }
