package problem

// Brokers that would slow the others down, and are kept out of the ISRs.
var (
	DiskSlow      = Kind{Name: "disk_slow", Impact: AtRisk, Page: "operations/disk-faults.md"}
	BrokerPausing = Kind{Name: "broker_pausing", Impact: AtRisk, Page: "operations/disk-faults.md"}
)
