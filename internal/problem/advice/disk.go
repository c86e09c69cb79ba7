package advice

// FreeDisk is the advice for a full disk about which nothing else is known.
const FreeDisk = "if topics fill the disk, trim one (gregor topic trim), lower its retention.ms or delete it; " +
	"otherwise remove other programs' files, or make the disk larger"

// Shape says which steps free the space of a topic. Retention and trims free whole segments.
type Shape int

// The shapes.
const (
	// ManySegments is a topic whose closed segments hold enough.
	ManySegments Shape = iota
	// FewSegments is a topic whose closed segments hold too little.
	FewSegments
	// OneSegment is a topic with only the active segment in each partition.
	OneSegment
	// Untrimmable is a topic to which neither trims nor retention apply, such as a compacted one.
	Untrimmable
)

// Steps returns what frees the space of a topic of this shape, which the text before it has mentioned.
func (s Shape) Steps() string {
	switch s {
	case ManySegments:
		return "trim it (gregor topic trim), lower its retention.ms or retention.bytes, delete it, or make the disk larger"
	case Untrimmable:
		return "delete it, or make the disk larger"
	}
	return "trim it to its end (gregor topic trim), set its retention.ms below the age of its newest records, " +
		"delete it, or make the disk larger"
}

// Disk is what uses a disk that is too full. The sizes are in bytes.
type Disk struct {
	Needed  int64 // what has to be freed
	Topics  int64 // the logs that an operator can delete
	Other   int64 // all that is not a log
	Largest Shape // of the largest topic
	// Borrowed says that only the copy of a running compaction or trim fills the disk.
	Borrowed bool
	// Removing says that deleted files take the needed space. Snapshots or readers can keep it from coming back.
	Removing bool
}

// FilledByOthers reports whether files other than the logs are the main cause.
func (d Disk) FilledByOthers() bool { return d.Other > d.Topics && d.Other >= d.Needed }

// Fix returns the steps that free enough space. It names no topic, so anybody may read it.
func (d Disk) Fix() string {
	const others = "files other than the topics' logs, such as those of other programs, fill the disk; remove some"
	switch {
	case d.Borrowed:
		return "a compaction or a trim has borrowed the room for a copy, and gives back more; wait until it is done"
	case d.Removing:
		d.Removing = false
		return "deleted files are being removed, so wait a minute. If writes have not resumed by then: " + d.Fix()
	case !d.FilledByOthers():
		return d.topicFix()
	case d.Topics < d.Needed:
		return others + ", or make the disk larger"
	}
	return others + ". Otherwise, " + d.topicFix()
}

func (d Disk) topicFix() string {
	var lead string
	switch d.Largest {
	case ManySegments:
		lead = "choose a large topic and "
	case FewSegments:
		lead = "a lower retention.bytes frees too little in the largest topic, because it keeps the active segments; "
	case OneSegment:
		lead = "a lower retention.bytes frees nothing in the largest topic, because each partition is one segment; "
	case Untrimmable:
		lead = "neither a trim nor retention frees space in the largest topic; "
	}
	return lead + d.Largest.Steps()
}
