package placement

// How full plans make a disk, in percent.
const (
	balancedPercent = 80
	replacedPercent = 90 // a missing replica is worse than a full disk
	highestPercent  = 95 // below the default of gregor.disk.write.stop.percent
	marginPercent   = 5
)

// Disk is the space of all log directories of a broker, in bytes.
type Disk struct{ Total, Free int64 }

// SumDisks adds up the file systems of a broker's log directories. Brokers do not say which directories share one, so
// those with the same size and nearly the same free space count once. A negative size is unknown.
func SumDisks(dirs []Disk) (sum Disk) {
next:
	for i, d := range dirs {
		if d.Total <= 0 || d.Free < 0 {
			continue
		}
		for _, other := range dirs[:i] {
			if other.Total == d.Total && max(other.Free-d.Free, d.Free-other.Free) <= d.Total/1000 {
				continue next
			}
		}
		sum.Total, sum.Free = sum.Total+d.Total, sum.Free+d.Free
	}
	return sum
}

// room returns how many bytes the disk takes until it is filled to a percentage. It is negative for a fuller disk.
func (d Disk) room(percent int64) int64 { return d.Free - d.Total/100*(100-percent) }

// Takes reports whether more bytes leave the disk short of nearly full. That is so for an unknown disk.
func (d Disk) Takes(bytes int64) bool { return d.Total <= 0 || bytes <= d.room(highestPercent) }

// limitPercent raises a limit to a little above the average of the brokers, so that plans are still possible when all
// disks are rather full.
func limitPercent(brokers []Broker, percent int64) int64 {
	var total, free float64
	for _, b := range brokers {
		if !b.Closed {
			total, free = total+float64(b.Disk.Total), free+float64(b.Disk.Free)
		}
	}
	if total > 0 {
		percent = max(percent, int64(100-100*free/total)+marginPercent)
	}
	return min(percent, highestPercent)
}

// Overfull returns a broker whose disk is well above the level that Balance brings it down to, if there is one. The
// margin keeps a disk that has just been relieved from being reported again.
func Overfull(brokers []Broker) (Broker, bool) {
	percent := min(limitPercent(brokers, balancedPercent)+marginPercent, highestPercent)
	for _, b := range brokers {
		if !b.Closed && b.Disk.Total > 0 && b.Disk.room(percent) < 0 {
			return b, true
		}
	}
	return Broker{}, false
}
