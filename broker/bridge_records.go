package broker

import (
	"gregor/broker/internal/api"
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/maintenance"
	"gregor/log/batch"
)

type conversions struct{ *conversion.Counter }

func (c conversions) produced(by conversion.Client, records, bytes int64) {
	c.Produced(by, records, bytes)
}
func convertingFor(req api.Request, _ string) conversion.Client { return conversion.ClientOf(req) }

type cleanerBridge struct{ *maintenance.Manager }

func (c cleanerBridge) settingsChanged() { c.ConfigChanged() }
func (b *Broker) configChanged()         { b.maintenance.TopicsChanged() }
func (b *Broker) retentionChanged()      { b.maintenance.CheckRetention() }

type downgrade struct {
	down batch.Downgrader
	out  []byte
}

func (b *Broker) putDowngrade(w *downgrade) {
	w.down.Release()
	if cap(w.out) > 1<<20 {
		w.out = nil
	}
	b.downgrades.Put(w)
}
