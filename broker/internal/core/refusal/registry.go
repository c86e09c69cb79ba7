package refusal

import "gregor/broker/internal/core/api"

// Registration is the Refusal.Request for a new schema.
const Registration = "schema registration"

// The reasons of the schema registry.
const (
	IncompatibleSchema Reason = "incompatible_schema"
	InvalidSchema      Reason = "invalid_schema"
	RegistryRule       Reason = "registry_rule"
)

func (r Reason) registryRule() (rule, bool) {
	switch r {
	case IncompatibleSchema:
		return rule{once, "the schema is not compatible with an earlier one", "make the schema compatible or change " +
			"the subject's level, and then restart the client. Start by looking at the level"}, true
	case InvalidSchema:
		return rule{once, "the schema is invalid", "correct the schema as the error says"}, true
	case RegistryRule:
		return rule{repeatedly, "the registry's mode, contents or limits do not allow it", "do what the error says"}, true
	}
	return rule{}, false
}

// stopsWriter reports whether an application could not register its schema. That is a refused write: it has no record
// to send, and may never try again.
func (s *Summary) stopsWriter() bool { return s.Request == Registration && s.Stake == Work }

// Succeeded ends the refusal of a request that Answered does not see. r needs only its request, names and purpose.
func (l *Log) Succeeded(req api.Request, r Refusal) {
	if l != nil && l.watches(req.ClientID, r.purpose(req)) {
		l.succeed(keyOf(req, r), func(int32) bool { return true })
	}
}
