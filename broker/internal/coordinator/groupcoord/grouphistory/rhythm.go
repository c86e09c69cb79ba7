package grouphistory

import "time"

const (
	// MinPatience allows for applications that commit once a minute, as Kafka Connect does.
	MinPatience = 2 * time.Minute

	hour = 3600 // in seconds, like all durations in a Rhythm
	// maxPause allows for a daily job.
	maxPause = 25 * hour
	// minPauses is how many pauses make a rhythm. The first one can have any length.
	minPauses = 2
)

// Rhythm learns for how long a committed offset usually stands still. A coordinator that loads a group learns it again
// from the commits that compaction has left. The zero value knows nothing.
type Rhythm struct {
	usual, longest peak
	span           int32 // the sum of the pauses, up to what Established needs
	pauses         uint8 // up to minPauses
}

// Known reports whether the offset has moved often enough to have a rhythm.
func (r Rhythm) Known() bool { return r.pauses >= minPauses }

// Begun reports whether the offset has moved at all.
func (r Rhythm) Begun() bool { return r.pauses > 0 }

// Established reports whether the offset has kept moving for so long that this was not a single run or an experiment.
func (r Rhythm) Established() bool { return r.Known() && r.span >= max(hour, 2*r.usual.length) }

// Pause returns the longest of the usual times between two moves.
func (r Rhythm) Pause() time.Duration { return time.Duration(r.usual.length) * time.Second }

// Patience returns for how long the offset may stand still while a record waits.
func (r Rhythm) Patience() time.Duration { return max(2*r.Pause(), MinPatience) }

// add takes the times of two successive moves, in Unix milliseconds.
func (r *Rhythm) add(from, to int64) {
	pause := int32(min(max(to/1000-from/1000, 0), maxPause))
	if r.Established() {
		// A single long pause is an outage, and must not delay the warning of the next one.
		r.usual.add(min(pause, r.longest.length))
	} else {
		r.usual.add(pause)
	}
	r.longest.add(pause)
	r.span = min(r.span+pause, 2*maxPause)
	r.pauses = min(r.pauses+1, minPauses)
}

// peak is the longest recent pause. It fades by time and not by count, because a batch job commits often while it runs.
type peak struct {
	length int32
	age    int32 // since a pause last came near length
}

func (p *peak) add(pause int32) {
	p.age += pause
	switch {
	case 3*pause >= 2*p.length:
		*p = peak{length: max(p.length, pause)}
	case p.age > max(2*p.length, hour):
		*p = peak{length: max(p.length/2, pause)}
	}
}
