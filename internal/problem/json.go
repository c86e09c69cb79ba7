package problem

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"gregor/internal/problem/advice"
)

// Scope is the parameter of the questions that a broker answers with a List.
type Scope struct {
	// Local leaves the other brokers out.
	Local bool `json:"local"`
	// All says that the asker understands kinds that it does not know. Older releases do not send it.
	All bool `json:"all"`
}

// encoded is the JSON form of a Problem. It has the whole kind, so that the reader need not know it. Older releases
// send and read only kind, fails and text.
type encoded struct {
	Kind
	Fails    bool         `json:"fails"`
	Text     string       `json:"text"`
	Subject  Subject      `json:"subject,omitzero"`
	Cause    string       `json:"cause,omitempty"`
	Detail   string       `json:"detail,omitempty"`
	Fix      string       `json:"fix,omitempty"`
	Command  advice.Line  `json:"command,omitempty"`
	Advice   advice.Texts `json:"advice,omitempty"`
	Imminent bool         `json:"imminent,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (p Problem) MarshalJSON() ([]byte, error) {
	// A text that was replaced or removed, such as one that the reader must not see, stays behind.
	var current advice.Texts
	current.AddAll([]advice.Text{p.Advice.For(p.Cause), p.Advice.For(p.Detail), p.Advice.For(p.Fix)})
	return json.Marshal(encoded{
		Kind: p.Kind, Fails: p.Fails, Text: p.String(), Subject: p.Subject, Command: p.Command, Imminent: p.Imminent,
		Cause: p.Cause, Detail: p.Detail, Fix: p.Fix, Advice: current,
	})
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Problem) UnmarshalJSON(data []byte) error {
	var e encoded
	if err := json.Unmarshal(data, &e); err != nil {
		return err
	}
	if e.Impact == "" {
		e.Kind = olderKind(e.Name)
	}
	*p = Problem{e.Kind, e.Subject, cmp.Or(e.Cause, e.Text), e.Detail, e.Fix, e.Command, e.Advice, e.Fails, e.Imminent}
	if p.Advice == nil && p.Command != "" { // release 0.8 does not say where its fix repeats the command
		if before, after, repeats := strings.Cut(p.Fix, string(p.Command)); repeats {
			*p = p.WithFix("%s%s%s", before, p.Command, after)
		}
	}
	return nil
}

// olderKinds are those that older releases send by name alone. New kinds do not belong here.
var olderKinds = []Kind{
	DiskFull, DiskStalled, DiskFailing, FilesVanished, MissingOffsets, DamagedSegment, RepairedSegment,
	DisputedRecords, UnprovenLogStart, SettingsLost, OldMetadata, RecordsSetAside, UnservedLogs, MovedReplicasKept,
	RetentionHeld, RetentionUnprotected, MetadataDiverged, InternalTopicSettings, InternalTopicGrown, CutOff,
	DNSOutage, ClockDifference, RevocationList, UnregisteredBroker, UnderMinISR, MovesPaused, Maintenance,
	NodeReplaced, ReplacementBlocked, MoveStalled, RemoteStoreMissing, RemoteStoreUnavailable, RemoteCopyFailing,
	RemoteCopyLate, RemoteObjectDamaged, RemoteBackup, MirrorFailed, MirrorSource, MirrorBroker, MirrorLeftBehind,
	DeadLettersWaiting,
}

// KnownToOlder reports whether older releases have the kind of p. Their gregor health --strict fails for any problem that
// it is told of.
func (p Problem) KnownToOlder() bool { return slices.Contains(olderKinds, p.Kind) }

func olderKind(name string) Kind {
	for _, k := range olderKinds {
		if k.Name == name {
			return k
		}
	}
	return Kind{Name: name, Impact: AtRisk, Strict: true}
}
