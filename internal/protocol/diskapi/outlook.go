package diskapi

import "gregor/internal/protocol"

const (
	// DescribeBroker asks one broker about itself. It needs DESCRIBE on the cluster.
	DescribeBroker protocol.Question[struct{}, Broker] = "brokers.status"
	// PreviewGrowth asks any broker what a longer retention would do to the disks. The answer is clauses, and has
	// none unless the change lets a topic that is being written keep more. It needs the right to make the change.
	PreviewGrowth protocol.Question[protocol.RetentionChange, []string] = "topics.growth"
)

// Broker is the part of the answer to DescribeBroker that commands read.
type Broker struct {
	Version string   `json:"version"`
	LogDirs []LogDir `json:"log_dirs"`
}

// LogDir is one of log.dirs. Its sizes are those of its file system, and are 0 while it is offline.
type LogDir struct {
	Path       string   `json:"path"`
	TotalBytes int64    `json:"total_bytes"`
	FreeBytes  int64    `json:"free_bytes"`
	Outlook    *Outlook `json:"outlook"` // releases before 0.9 have none
}

// State is the kind of an Outlook.
type State string

// The states.
const (
	Measuring State = "measuring"  // the broker or the writing has only just started
	Steady    State = "steady"     // nothing is being written steadily
	LevelsOff State = "levels_off" // in the end, as much is deleted as is written
	Fills     State = "fills"
	Full      State = "full" // producers are stopped
)

// Outlook is what will become of one file system if the topics keep their rates.
type Outlook struct {
	// Dirs are the log directories that share it.
	Dirs  []string `json:"log_dirs"`
	State State    `json:"state"`
	// LevelBytes is the most that will be in use once it has levelled off, other programs' files included.
	LevelBytes int64 `json:"level_bytes,omitempty"`
	// FullInMs is the time until producers are stopped, if it fills.
	FullInMs *int64 `json:"full_in_ms,omitempty"`
	// Topics are those that fill it most, as far as the user may describe them.
	Topics []Growth `json:"topics,omitempty"`
	// Text says all this in a clause that follows the name of the disk.
	Text string `json:"text"`
	// Alarm is set if it fills within a week at rates that have lasted.
	Alarm *Alarm `json:"alarm,omitempty"`
}

// Growth is what one topic adds to one file system.
type Growth struct {
	Topic          string  `json:"topic"`
	BytesPerSecond float64 `json:"bytes_per_second"`
	// LevelBytes is the size at which its replicas level off. It is nil if nothing limits them.
	LevelBytes *int64 `json:"level_bytes,omitempty"`
}

// Alarm is what health says about a disk that fills.
type Alarm struct {
	FullInMs int64  `json:"full_in_ms"`
	Cause    string `json:"cause"` // names topics
	Fix      string `json:"fix"`   // names none
}
