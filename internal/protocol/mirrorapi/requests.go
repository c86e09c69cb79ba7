package mirrorapi

import "gregor/internal/problem/advice"

// The names of the questions. Status needs DESCRIBE on the cluster, and the others need ALTER.
const (
	Create   = "mirror.create"   // LinkRequest, answered with a Plan
	Update   = "mirror.update"   // LinkRequest, answered with a Plan
	Delete   = "mirror.delete"   // Selection without topics, answered with a Result
	Pause    = "mirror.pause"    // Selection, answered with a Result
	Resume   = "mirror.resume"   // Selection, answered with a Result; a failed topic is tried again
	Promote  = "mirror.promote"  // StopRequest, answered with a Result
	Failover = "mirror.failover" // StopRequest, answered with a Result
	Return   = "mirror.return"   // Selection, answered with a Result; copy-back is about to write to the source
	Status   = "mirror.status"   // StatusRequest, answered with a Report
)

// LinkRequest creates or updates a link. A nil field keeps its value; a new link needs Source and Topics.
type LinkRequest struct {
	Link   string  `json:"link"`
	Source *Source `json:"source,omitempty"` // replaced as a whole, so a new address needs the secrets again
	// Topics and Groups are regular expressions that must match a whole name. An empty Groups copies no offsets.
	Topics  *string `json:"topics,omitempty"`
	Groups  *string `json:"groups,omitempty"`
	Exclude *string `json:"exclude,omitempty"` // the topics to leave out, although they match
	ACLs    *bool   `json:"acls,omitempty"`
	Rate    *int64  `json:"rate,omitempty"` // bytes a second for each broker; 0 is no limit
	// Credentials copies the users of a gregor.
	Credentials *bool `json:"credentials,omitempty"`
	// These patterns add keys to the list of topic settings that are not copied, and take keys from it.
	ExcludeSettings *string `json:"exclude_settings,omitempty"`
	IncludeSettings *string `json:"include_settings,omitempty"`
	// Adopt turns the matching topics that exist here into mirrors, for the way back. Without it, they are an error.
	Adopt bool `json:"adopt,omitempty"`
	// IgnoreSpace turns a lack of disk space into a warning.
	IgnoreSpace  bool `json:"ignore_space,omitempty"`
	ValidateOnly bool `json:"validate_only,omitempty"`
}

// Plan is what a LinkRequest adds.
type Plan struct {
	SourceClusterID string         `json:"source_cluster_id"`
	Topics          []PlannedTopic `json:"topics"`
	Groups          int            `json:"groups"` // how many of the source's groups match
	Warnings        []string       `json:"warnings,omitempty"`
	Advice          advice.Texts   `json:"advice,omitempty"` // the commands in Warnings
}

// PlannedTopic is a topic that becomes a mirror.
type PlannedTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Bytes      int64  `json:"bytes"` // of one replica; -1 if the source does not tell
	Adopted    bool   `json:"adopted,omitempty"`
}

// Selection names topics of a link. Without topics it is the whole link. Link may be empty if there is only one, or if
// the topics tell which it is.
type Selection struct {
	Link   string   `json:"link,omitempty"`
	Topics []string `json:"topics,omitempty"`
}

// Args returns the arguments of advice.Command for a command that is to have this selection, and no more.
func (s Selection) Args() (args []any) {
	for _, topic := range s.Topics {
		args = append(args, advice.Operand(topic))
	}
	if s.Link != "" {
		args = append(args, "--link", s.Link)
	}
	return args
}

// StopRequest makes mirror topics ordinary ones. It never waits for long, and can be repeated.
//
// Promote changes nothing while its Result has Waiting: the caller repeats it several times a second, and may give up.
// Once Waiting is empty the topics are stopping, and Status shows when they are promoted. After a stop of the whole
// link, no new topics are added until an update sets Topics.
type StopRequest struct {
	Selection
	QuietMs int64 `json:"quiet_ms,omitempty"` // how long the source's end must stand still for Promote; 0 is 5 s
	// KeepOffsets lets Promote go ahead although some groups have other offsets here than at the source, or still
	// read there.
	KeepOffsets bool `json:"keep_offsets,omitempty"`
	// Reopen says whether to give back the rights and users that the topics' applications have lately lost at the source.
	// If it is nil, only the rights of producers come back, and Promote refuses if others were lost.
	// Failover then undoes only a DENY for everyone.
	Reopen *bool `json:"reopen,omitempty"`
}

// Result says which topics a request has applied to.
type Result struct {
	Link     string       `json:"link"`
	Topics   []string     `json:"topics"`
	Waiting  []string     `json:"waiting,omitempty"` // the first few reasons why Promote cannot go ahead yet
	Warnings []string     `json:"warnings,omitempty"`
	Advice   advice.Texts `json:"advice,omitempty"` // the commands in Warnings
}

// StatusRequest asks for the selected topics, or for all links if the selection is empty.
type StatusRequest struct {
	Selection
	Partitions bool `json:"partitions,omitempty"` // fills Topic.Partitions
	// Fresh waits a moment for a new comparison with the source, if the user has ALTER on the cluster.
	Fresh bool `json:"fresh,omitempty"`
	// BeforeStop adds the warnings for a promotion or a failover of the selection.
	BeforeStop bool `json:"before_stop,omitempty"`
}
