package refusal

// The reasons for requests that are not writes.
const (
	NotAuthorized   Reason = "not_authorized"
	Login           Reason = "login"
	OtherProtocol   Reason = "inconsistent_protocol"
	OtherGroupType  Reason = "other_group_type"
	NoAssignor      Reason = "unsupported_assignor"
	SessionTimeout  Reason = "session_timeout"
	InstanceInUse   Reason = "instance_in_use"
	InstanceFenced  Reason = "instance_fenced"
	GroupFull       Reason = "group_full"
	NotMember       Reason = "not_a_member"
	NoShareSession  Reason = "share_session_limit"
	Pattern         Reason = "invalid_pattern"
	Topology        Reason = "invalid_topology"
	CommitTooLarge  Reason = "commit_too_large"
	OutOfRange      Reason = "offset_out_of_range"
	NoTopic         Reason = "unknown_topic"
	TooFewBrokers   Reason = "too_few_brokers" // for a topic that is created automatically
	NoInternalTopic Reason = "no_internal_topic"
	Replication     Reason = "replication_factor"
	InvalidName     Reason = "invalid_name"
	NoListener      Reason = "no_listener"
	Unsupported     Reason = "unsupported"
	InvalidRequest  Reason = "invalid_request"
	ServerError     Reason = "server_error"
)

// requestRule is the rule for these reasons. Those with once never occur in sound operation, so explanations have them
// from the first refusal. They too must last to be a problem.
func (r Reason) requestRule() (rule, bool) {
	occasions := repeatedly
	var cause, fix string
	switch r {
	case NotAuthorized:
		cause, fix = "the client lacks a right", "see which ACL it needs"
	case Login:
		cause, fix = "a login fails", "correct the client's credentials or sasl.mechanism; the broker's log says which"
	case OtherProtocol:
		occasions, cause = once, "the client has no assignor or protocol in common with the members"
		fix = "add an assignor of the members to its partition.assignment.strategy, or give it another group.id"
	case OtherGroupType:
		occasions, cause = once, "the group is of another type, and cannot be converted"
		fix = "give the client the group.protocol of the members, or another group.id"
	case NoAssignor:
		occasions, cause = once, "the broker does not have the assignor"
		fix = "remove the client's group.remote.assignor, or choose one of group.consumer.assignors"
	case SessionTimeout:
		occasions, cause = once, "the session timeout is not allowed"
		fix = "set the client's session.timeout.ms between the brokers' group.min.session.timeout.ms and " +
			"group.max.session.timeout.ms, which are 6000 and 1800000 by default"
	case InstanceInUse:
		cause, fix = "a running member has the same instance id", "give each running instance its own group.instance.id"
	case InstanceFenced:
		cause = "members with the same instance id keep fencing each other"
		fix = "give each running instance its own group.instance.id"
	case GroupFull:
		occasions, cause = once, "the group is full"
		fix = "run fewer members, or raise the brokers' group.max.size, or its counterpart for the type of the group"
	case NotMember:
		cause, fix = "the group has members, and the client is not one of them", "give the client a group.id of its own"
	case NoShareSession:
		cause = "the broker has no room for another share session"
		fix = "run fewer share consumers, or raise group.share.max.share.sessions"
	case Pattern:
		occasions, cause = once, "a regular expression is not allowed"
		fix = "correct the pattern as the client's error says; the broker uses the syntax of RE2"
	case Topology:
		occasions, cause = once, "the topology is invalid, or is not that of the group"
		fix = "correct the application as its error says, or give it another application.id"
	case CommitTooLarge:
		occasions, cause = once, "a commit or its metadata is too large"
		fix = "commit less metadata, or raise offset.metadata.max.bytes, or the segment.bytes of __consumer_offsets " +
			"if the broker's log names that"
	case OutOfRange:
		cause = "the partition does not have the offset"
		fix = "move the consumer to an offset that exists, or set its auto.offset.reset"
	case NoTopic:
		cause, fix = "the topic does not exist", "create it, or correct or restart the client"
	case TooFewBrokers:
		occasions, cause = once, "there are too few brokers for default.replication.factor"
		fix = "add brokers, lower default.replication.factor, or create the topic with fewer replicas"
	case NoInternalTopic:
		cause = "there are too few brokers to create the coordinator's topic"
		fix = "add brokers, or lower the setting that the error names"
	case Replication:
		cause, fix = "the replication factor is not possible", "ask for fewer replicas, or add brokers"
	case InvalidName:
		cause, fix = "the name is not allowed", "correct the name in the client"
	case NoListener:
		cause, fix = "a leader lacks the client's listener", "give all brokers the same listeners"
	case Unsupported:
		cause = "the broker or the topic does not allow the feature, or the client's version of it"
		fix = "turn the feature on, or upgrade the client or change its settings"
	case InvalidRequest:
		cause, fix = "the request is invalid", "correct the client as the error in its own log says"
	case ServerError:
		cause, fix = "the broker fails to carry them out", "correct the error that the broker's or the client's log shows"
	default:
		return r.registryRule()
	}
	return rule{occasions, cause, fix}, true
}

// quotesBroker reports whether the message of the response is kept. For other reasons it can name a further topic,
// or repeat the value of a setting, and the reader may lack the right to see those.
func (r Reason) quotesBroker() bool {
	return r == NoAssignor || r == OtherGroupType || r == GroupFull || r == Unsupported || r == Replication
}

// OfRequest reports whether the reason is one for requests that are not writes.
func (r Reason) OfRequest() bool {
	_, ok := r.requestRule()
	return ok
}
