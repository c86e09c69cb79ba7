package diskwatch

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/shortage"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// Level says how well a broker stores records. A greater one is worse. The values are sent to other brokers.
type Level uint8

// The levels.
const (
	Working    Level = iota
	Slow             // a fault has begun, and may pass before the timeout
	Recovering       // a fault has ended, and may return
	Full             // producers are stopped, but followers still copy
	Stalled          // nothing can be stored
)

func (l Level) String() string {
	return [...]string{"working", "slow", "recovering", "full", "stalled"}[l]
}

// Cause is the kind of a fault. The values are sent to other brokers.
type Cause uint8

// The causes.
const (
	Unknown Cause = iota
	Watermark
	NoSpace
	Failing
	Hung
	QuorumLog
	// Lagging is a disk that works, but far more slowly than those of the other brokers, or with far more stalls. Its
	// level is Recovering, so that brokers which do not know this cause also give it nothing new.
	Lagging
	NoDescriptors
	NoInodes
)

func (c Cause) String() string {
	return [...]string{
		"a disk does not work", "a disk is above gregor.disk.write.stop.percent", "a disk is full",
		"writes to its disk fail", "a disk does not respond", "it cannot write the quorum's log",
		"a disk is slow", "it is out of file descriptors", "a file system is out of inodes",
	}[c]
}

func (c Cause) fix() string {
	switch c {
	case NoDescriptors:
		return shortage.FixDescriptors
	case NoInodes:
		return shortage.FixInodes
	case Watermark:
		return "if the broker has logged that you should wait for a copy or for deleted files, do that first. " +
			"Otherwise, " + advice.FreeDisk
	case NoSpace:
		return advice.FreeDisk
	case Lagging:
		return "check the disk, its I/O limits and what else uses it, or replace it"
	}
	return "check the disk, its free space, its mount options and the kernel's log"
}

// Report is the state of a broker's storage. The zero value says that it works.
type Report struct {
	Level Level
	// Cause is set for Full and Stalled, and see Lagging.
	Cause Cause
	// Outdated says that the broker may have missed decisions of the controller, which it could not apply.
	Outdated bool
	// OverLimit says that a disk is slow by any measure, and that there is no peer to compare it with. Nothing moves
	// because of that, and it is not sent to other brokers.
	OverLimit bool
	// Detail names the directory and the error. It is not sent to other brokers, because ApiVersions needs no login.
	Detail string
}

// Faulty reports whether the broker should give up its leaderships.
func (r Report) Faulty() bool { return r.Level >= Full }

// Stores reports whether the broker is known to store records, however slowly.
func (r Report) Stores() bool { return r.Level == Working || r.Cause == Lagging }

// Impaired reports whether the broker is Faulty or Lagging.
func (r Report) Impaired() bool { return r.Faulty() || r.Cause == Lagging }

// Problem describes a broker that is Impaired or OverLimit. A full disk is only a warning, because the broker is still
// needed to read and delete what is on it.
func (r Report) Problem(broker int32) problem.Problem {
	if r.Cause == Lagging || r.OverLimit {
		return r.slowProblem(broker)
	}
	p := problem.Problem{
		Kind: problem.DiskFailing, Subject: problem.Broker(broker), Fails: true,
		Cause: fmt.Sprintf("broker %d cannot store records, because %v", broker, r.Cause),
		Fix:   r.Cause.fix(),
	}
	if r.Detail != "" {
		p.Cause += " (" + r.Detail + ")"
	}
	switch r.Cause {
	case Watermark, NoSpace:
		p.Kind, p.Fails = problem.DiskFull, false
	case NoInodes:
		p.Kind, p.Fails = problem.NoInodes, false
	case NoDescriptors:
		p.Kind = problem.NoFileDescriptors
	case Hung:
		p.Kind = problem.DiskStalled
	}
	return p
}

func (r Report) slowProblem(broker int32) problem.Problem {
	cause := fmt.Sprintf("broker %d has a slow disk", broker)
	if r.Detail != "" {
		cause += " (" + r.Detail + ")"
	}
	kind := problem.DiskSlow
	if r.OverLimit {
		kind = problem.DiskTooSlow
		cause += ", and producers and commits wait for it"
	} else {
		cause += ", so it is set aside; until it returns, each partition that can do without it has one in-sync copy less"
	}
	return problem.Problem{Kind: kind, Subject: problem.Broker(broker), Cause: cause, Fix: Lagging.fix()}
}

// Tell adds the report to an ApiVersions response, unless all is well.
func (r Report) Tell(resp *kmsg.ApiVersionsResponse) {
	if r.Level != Working {
		resp.UnknownTags.Set(protocol.StorageTag, []byte{byte(r.Level), byte(r.Cause)})
	}
}

// Told returns what Tell has added. A broker that says nothing, as Apache Kafka does, counts as working.
func Told(resp *kmsg.ApiVersionsResponse) (r Report) {
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != protocol.StorageTag || len(value) < 2 || Level(value[0]) > Stalled {
			return
		}
		if r.Level = Level(value[0]); Cause(value[1]) <= NoInodes {
			r.Cause = Cause(value[1])
		}
	})
	return r
}
