package protocol

import (
	"crypto/sha256"
	"fmt"

	"gregor/internal/problem/advice"
)

// The questions of gregor repair. Each broker answers for itself.
const (
	ListRepairs  = Question[RepairFilter, Repairs]("repair.list")
	DecideRepair = Question[RepairDecision, []RepairFailure]("repair.decide")
	ReadSetAside = Question[SetAsideRead, []byte]("repair.read")
)

// SetAsideKind is the kind of item for files that a broker keeps but does not use. The other kinds have the names of
// their problems.
const SetAsideKind = "set_aside"

// PrintChoice is the choice that a command carries out itself, with ReadSetAside.
const PrintChoice = "print"

// MaxRepairItems limits the items in an answer, and the ids in a decision.
const MaxRepairItems = 10_000

// RepairFilter selects items. An empty field matches all.
type RepairFilter struct {
	ID        string `json:"id,omitempty"`
	Kind      string `json:"kind,omitempty"`
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Group     string `json:"group,omitempty"`
}

// Matches reports whether f selects an item.
func (f RepairFilter) Matches(item *RepairItem) bool {
	matches := func(want, got string) bool { return want == "" || want == got }
	return matches(f.ID, item.ID) && matches(f.Kind, item.Kind) && matches(f.Topic, item.Topic) &&
		matches(f.Group, item.Group) && (f.Partition == nil || item.Partition != nil && *item.Partition == *f.Partition)
}

// Repairs is what waits for a decision on one broker.
type Repairs struct {
	Items []RepairItem `json:"items"`
	// Omitted counts the items beyond MaxRepairItems, and Hidden those that the user may not describe.
	Omitted int `json:"omitted"`
	Hidden  int `json:"hidden"`
	// Failures say what the broker could not look at.
	Failures []string `json:"failures"`
}

// RepairItem is something that waits for a person's decision.
type RepairItem struct {
	// ID changes with what is at stake, so a decision applies only to what was shown.
	ID        string `json:"id"`
	Kind      string `json:"kind"`
	Broker    *int32 `json:"broker,omitempty"`
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Group     string `json:"group,omitempty"`
	// Stake says what has happened, and what can be lost.
	Stake string `json:"stake"`
	// Path and Bytes describe data that is kept but not served. Files are its parts that have records.
	Path  string         `json:"path,omitempty"`
	Bytes int64          `json:"bytes,omitempty"`
	Files []SetAsideFile `json:"files,omitempty"`
	// Choices begin with the harmless one.
	Choices []RepairChoice `json:"choices"`
	// Advice keeps the commands in the effects of Choices.
	Advice advice.Texts `json:"advice,omitempty"`
}

// Identify sets the ID from the other fields, and from state, which is whatever else a decision depends on.
func (item *RepairItem) Identify(state string) {
	number := func(n *int32) string {
		if n == nil {
			return ""
		}
		return fmt.Sprint(*n)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %q", []string{
		item.Kind, number(item.Broker), item.Topic, number(item.Partition), item.Group, item.Stake, item.Path, state,
	}, item.Bytes, item.Choices))
	item.ID = fmt.Sprintf("%x", sum[:6])
}

// RepairChoice is one way to deal with an item.
type RepairChoice struct {
	// Name is empty for what no command can do, such as starting a broker.
	Name   string `json:"name,omitempty"`
	Effect string `json:"effect"`
}

// SetAsideFile is a file in the format of a segment.
type SetAsideFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// RepairDecision makes one choice for items of one kind.
type RepairDecision struct {
	Kind   string   `json:"kind"`
	IDs    []string `json:"ids"`
	Choice string   `json:"choice"`
}

// RepairFailure is an item for which a choice was not carried out.
type RepairFailure struct {
	ID    string `json:"id"`
	Error string `json:"error"`
}

// SetAsideChunk is the size of an answer to ReadSetAside, except at the end of the file.
const SetAsideChunk = 512 << 10

// SetAsideRead asks for a part of one of an item's Files.
type SetAsideRead struct {
	ID       string `json:"id"`
	File     int    `json:"file"` // an index
	Position int64  `json:"position"`
}
