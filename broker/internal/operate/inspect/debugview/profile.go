package debugview

import (
	"bytes"
	"context"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
)

// mutexFraction makes the runtime record one in so many waits for a lock.
const mutexFraction = 10

// IsSampled reports whether a profile is collected over a time. The others are snapshots.
func IsSampled(name string) bool { return name == "cpu" || name == "mutex" }

func (c Config) profile(ctx context.Context, r protocol.ProfileRequest) ([]byte, error) {
	if !config.Profiling.Of(c.Settings()) {
		return nil, kafkaerr.New(kerr.PolicyViolation,
			"profiling is off; turn it on with: gregor config set %s=true", config.Profiling.Name())
	}
	if err := check(r); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	duration := time.Duration(r.Millis) * time.Millisecond
	switch r.Name {
	case "cpu":
		if pprof.StartCPUProfile(&out) != nil {
			return nil, kafkaerr.New(kerr.ThrottlingQuotaExceeded,
				"this process is already taking a CPU profile; try again when that has ended")
		}
		err := backoff.Sleep(ctx, duration)
		pprof.StopCPUProfile()
		return out.Bytes(), err
	case "mutex":
		if runtime.SetMutexProfileFraction(-1) == 0 { // otherwise another request or the embedding program samples
			runtime.SetMutexProfileFraction(mutexFraction)
			defer runtime.SetMutexProfileFraction(0)
		}
		if err := backoff.Sleep(ctx, duration); err != nil {
			return nil, err
		}
	case "heap", "allocs":
		runtime.GC() // these profiles end at the last collection
	}
	if err := pprof.Lookup(r.Name).WriteTo(&out, r.Debug); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

func check(r protocol.ProfileRequest) error {
	names := []string{"cpu", "mutex", "heap", "allocs", "goroutine", "threadcreate"}
	switch {
	case !slices.Contains(names, r.Name):
		return kafkaerr.New(kerr.ResourceNotFound, "there is no profile %.40q; use one of %s",
			r.Name, strings.Join(names, ", "))
	case IsSampled(r.Name) && (r.Millis < 1 || r.Millis > protocol.MaxProfileTime.Milliseconds()):
		return kafkaerr.New(kerr.InvalidRequest, "cannot sample for %d ms; ask for 1ms to %v",
			r.Millis, protocol.MaxProfileTime)
	case !IsSampled(r.Name) && r.Millis != 0:
		return kafkaerr.New(kerr.InvalidRequest,
			"the %s profile is a snapshot and takes no duration; compare two with go tool pprof -base", r.Name)
	}
	return nil
}
