package inventory

import "slices"

// Path is a way by which an application moves. Its value is its heading in the manual.
type Path string

// The paths. The way back between two gregors is a mirror in the other direction, and so Promote.
const (
	Promote   Path = "Promote"    // a mirror of a gregor
	Failover  Path = "Failover"   // a mirror of a gregor that is lost
	FromKafka Path = "From Kafka" // a mirror of another product, however it ends
	CopyBack  Path = "Copy back"
	// Restore is from a backup with the scope tiered, and RestoreMoment from a continuous one.
	Restore       Path = "Restore (scope `tiered`)"
	RestoreMoment Path = "Restore"
	Import        Path = "Import" // of the directories of a Kafka in KRaft mode
	Export        Path = "Export"
	Grow          Path = "Grow" // from one broker to a cluster

	StateFile       Path = "State file" // which gregor apply --export writes
	ImportZooKeeper Path = "Import (ZooKeeper)"
)

// Paths returns all paths, in the order of the manual.
func Paths() []Path {
	return []Path{
		Promote, Failover, FromKafka, CopyBack, RestoreMoment, Restore, Import, ImportZooKeeper, Export, Grow, StateFile,
	}
}

// Fate is what a path does with a kind. The zero value is no answer.
type Fate int

// The fates.
const (
	Carried   Fate = iota + 1
	WhenAsked      // carried with Cell.Flag, and named without it
	Named          // the user is told before the step
)

// Cell is the answer for one kind on one path.
type Cell struct {
	Fate Fate
	Flag string
	// Sentence tells the user what is not carried, and what to do about it.
	Sentence string
	// Note qualifies in the manual how the kind is carried.
	Note string
}

func carried(note string) Cell { return Cell{Fate: Carried, Note: note} }

func whenAsked(flag, sentence string) Cell {
	return Cell{Fate: WhenAsked, Flag: flag, Sentence: sentence}
}

func named(sentence string) Cell { return Cell{Fate: Named, Sentence: sentence} }

func (c Cell) noting(note string) Cell {
	c.Note = note
	return c
}

// Carries reports whether the kind is carried for a user who has given these flags.
func (c Cell) Carries(flags ...string) bool {
	return c.Fate == Carried || c.Fate == WhenAsked && slices.Contains(flags, c.Flag)
}

// Of returns what a path does with a kind.
func Of(k Kind, p Path) Cell {
	switch p {
	case Promote:
		return onPromote(k)
	case Failover:
		return onFailover(k)
	case FromKafka:
		return fromKafka(k)
	case CopyBack:
		return onCopyBack(k)
	case RestoreMoment:
		return onRestoreMoment(k)
	case Restore:
		return onRestore(k)
	case Import:
		return onImport(k)
	case ImportZooKeeper:
		return onImportZooKeeper(k)
	case Export:
		return onExport(k)
	case Grow:
		return onGrow(k)
	case StateFile:
		return inStateFile(k)
	}
	return Cell{}
}

// Notices returns what a user who has given these flags must be told before a step. Kinds may share a sentence.
func Notices(p Path, flags ...string) (sentences []string) {
	for _, k := range Kinds() {
		if c := Of(k, p); !c.Carries(flags...) && !slices.Contains(sentences, c.Sentence) {
			sentences = append(sentences, c.Sentence)
		}
	}
	return sentences
}
