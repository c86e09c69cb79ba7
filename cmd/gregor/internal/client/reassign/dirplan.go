package reassign

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// DirMove moves a replica to another log directory of its broker.
type DirMove struct {
	placement.ID
	To    string `json:"to"`
	Bytes int64  `json:"bytes"`

	running bool
	copied  int64
}

// DirPlan is what remains to be done to empty a log directory.
type DirPlan struct {
	Moves []DirMove
	// Cordoned are the broker's other directories that are cordoned.
	Cordoned []string

	resumed bool                  // the directory is cordoned already
	listed  map[placement.ID]bool // the replicas in all directories
}

// planDir gives each replica in the source, largest first, to the directory with the most free space. Moves out of the
// source that are in progress keep their targets, and moves into it get another.
func planDir(dirs []changes.LogDir, source string) (*DirPlan, error) {
	from, err := findDir(dirs, source)
	if err != nil {
		return nil, err
	}
	plan := &DirPlan{Moves: []DirMove{}, resumed: from.Cordoned, listed: map[placement.ID]bool{}}
	sizes := map[placement.ID]int64{}
	for _, d := range dirs {
		for id, size := range d.Replicas {
			sizes[id] = size
			plan.listed[id] = true
		}
	}
	waiting := maps.Clone(from.Replicas)
	maps.Copy(waiting, from.Futures)
	var targets []*changes.LogDir
	for _, d := range dirs {
		if d.Path == source || d.Offline {
			continue
		}
		for _, id := range largestFirst(d.Futures, sizes) {
			d.Disk.Free -= max(sizes[id]-d.Futures[id], 0)
			if _, ok := waiting[id]; ok {
				plan.Moves = append(plan.Moves, DirMove{ID: id, To: d.Path, Bytes: sizes[id], running: true, copied: d.Futures[id]})
				delete(waiting, id)
			}
		}
		if d.Cordoned {
			plan.Cordoned = append(plan.Cordoned, d.Path)
		} else {
			targets = append(targets, &d)
		}
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("the broker has no log directory besides %s that is online and not cordoned; "+
			"add one to log.dirs, or omit --log-dir to move the replicas to other brokers", source)
	}
	for _, id := range largestFirst(waiting, sizes) {
		to, err := reserve(targets, id, sizes[id])
		if err != nil {
			return nil, err
		}
		plan.Moves = append(plan.Moves, DirMove{ID: id, To: to, Bytes: sizes[id]})
	}
	return plan, nil
}

func findDir(dirs []changes.LogDir, path string) (*changes.LogDir, error) {
	var paths []string
	for _, d := range dirs {
		switch {
		case d.Path != path:
			paths = append(paths, d.Path)
		case d.Offline:
			return nil, advice.Errorf("%s is offline, so nothing can be copied from it; %s names the cause",
				path, advice.Command("health"))
		default:
			return &d, nil
		}
	}
	return nil, fmt.Errorf("%q is not a log directory of the broker; name one of %s", path, strings.Join(paths, ", "))
}

func largestFirst(replicas, sizes map[placement.ID]int64) []placement.ID {
	return slices.SortedFunc(maps.Keys(replicas), func(a, b placement.ID) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// reserve chooses the directory for a replica, and takes its size from the free space there.
func reserve(targets []*changes.LogDir, id placement.ID, size int64) (string, error) {
	var best *changes.LogDir
	for _, d := range targets {
		if _, there := d.Replicas[id]; there {
			return d.Path, nil // a move to where it is cancels the move into the source
		}
		if d.Disk.Takes(size) && (best == nil || d.Disk.Free > best.Disk.Free) {
			best = d
		}
	}
	if best == nil {
		return "", fmt.Errorf("the other log directories would be nearly full, with no room left for %v (%s); "+
			"lower the retention of some topics, or add a directory to log.dirs", id, humanize.IBytes(uint64(size)))
	}
	best.Disk.Free -= size
	return best.Path, nil
}
