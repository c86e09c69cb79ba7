package problem

import (
	"cmp"
	"encoding/json"
)

// encoded is the JSON form of a Problem. It has the whole kind, so that the reader need not know it. Older releases
// send and read only kind, fails and text.
type encoded struct {
	Kind
	Fails   bool    `json:"fails"`
	Text    string  `json:"text"`
	Subject Subject `json:"subject,omitzero"`
	Cause   string  `json:"cause,omitempty"`
	Detail  string  `json:"detail,omitempty"`
	Fix     string  `json:"fix,omitempty"`
	Command string  `json:"command,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (p Problem) MarshalJSON() ([]byte, error) {
	return json.Marshal(encoded{p.Kind, p.Fails, p.String(), p.Subject, p.Cause, p.Detail, p.Fix, p.Command})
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
	*p = Problem{e.Kind, e.Subject, cmp.Or(e.Cause, e.Text), e.Detail, e.Fix, e.Command, e.Fails}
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

func olderKind(name string) Kind {
	for _, k := range olderKinds {
		if k.Name == name {
			return k
		}
	}
	return Kind{Name: name, Impact: AtRisk, Strict: true}
}
