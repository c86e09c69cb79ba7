package sysmon

import "time"

const (
	// startRate and stopRate are context switches a second. Occupying a processor causes about 500, and saves about half
	// of the others.
	startRate, stopRate = 3000, 1200
	// maxLoad is the share of its cores above which a process is rarely idle, so that there is nothing to save.
	maxLoad = 0.4
)

// usage is what the process has used up to a time.
type usage struct {
	at       time.Time
	cpu      time.Duration
	switches int64 // voluntary ones
}

// pays reports whether a processor should be occupied, given the usage at both ends of the last interval and whether one
// was occupied during it.
func pays(from, to usage, cores int, occupied bool) bool {
	seconds := to.at.Sub(from.at).Seconds()
	least := startRate
	if occupied {
		least = stopRate
	}
	return float64(to.switches-from.switches) > float64(least)*seconds &&
		(to.cpu-from.cpu).Seconds() < maxLoad*float64(cores)*seconds
}
