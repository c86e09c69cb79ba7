package protocol

import (
	"encoding/json"
	"time"
)

// DescribeBroker asks one broker for its version, uptime and disks. Commands pass the answer on as it is.
const DescribeBroker Question[struct{}, json.RawMessage] = "brokers.status"

// Each broker answers these for itself, and only to users with ALTER on the cluster.
const (
	// DebugMetrics returns Prometheus's text format.
	DebugMetrics Question[struct{}, string] = "debug.metrics"
	// DebugWarnings returns the latest warnings and errors of the broker's log, one in each line.
	DebugWarnings Question[struct{}, string] = "debug.warnings"
	// DebugProfile returns a profile. It fails with POLICY_VIOLATION while profiling is off.
	DebugProfile Question[ProfileRequest, []byte] = "debug.profile"
)

// MaxProfileTime limits how long a broker samples for one profile.
const MaxProfileTime = time.Minute

// ProfileRequest asks for one of Go's profiles.
type ProfileRequest struct {
	// Name is cpu or mutex, which are sampled for Millis, or heap, allocs, goroutine or threadcreate.
	Name   string `json:"name"`
	Millis int64  `json:"duration_ms,omitempty"`
	// Debug is 0 for pprof's binary format, and 1 or 2 for the text formats of package runtime/pprof.
	Debug int `json:"debug,omitempty"`
}
