package monitoring

import (
	"strconv"

	"gregor/broker/internal/controlplane/clustertime"
)

func writeClocks(p *page, offsets []clustertime.Offset) {
	f := p.gauge("gregor_clock_offset_seconds", "How far the clock of a broker is ahead of the cluster's time.")
	for _, o := range offsets {
		f.addFloat(labels("broker", strconv.Itoa(int(o.Broker))), float64(o.Millis)/1000)
	}
}
