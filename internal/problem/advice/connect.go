package advice

import (
	"regexp"
	"strings"
	"sync"
)

// suggestion matches a command that connects to a cluster, up to a place where flags can stand. It also matches quoted
// text, which comes from users, and usage lines. Both are passed over. Older brokers name some commands without the
// noun above them.
var suggestion = sync.OnceValue(func() *regexp.Regexp {
	commands := []string{
		`cluster (?:status|drain|remove|elect|wait|cancel|pause|resume|maintenance|balance)(?: \d+)*`,
		`replicas \d+`,
		`mirror (?:create|list|describe|update|status|verify|pause|resume|promote|failover|delete|copy-back)`,
		`config set(?: [\w.]+=\d+(?: --topic [\w.-]+)?)?`,
		`(?:topic|group|txn|acl|user|quota) (?:list|describe|create|add|alter|delete|trim|reset|abort|remove)`,
		`explain (?:topic|group|txn)`, `txn commit`, `partitions open`, `perf produce`, `health`, `scrub`, `repair`, `consume`,
		`group accept-loss`, `queue (?:create|list|describe|delete|replay)`, `quota set`,
		`acl (?:denied|explain)`, `config (?:show|describe|delete)`,
		`backup (?:status|verify)`, `debug bundle`, `partitions list`, `perf consume`, `stats(?: live| offsets| topics)?`,
		`apply`, `archive restore`, `find`, `restore --topic=\S+(?: --as=\S+| --at \S+)`,
	}
	return regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\B'[^']*'(?:\\''[^']*')*|usage: gregor|` +
		`\bgregor (?:(?:topic|cluster|security|backup|data) )??(?:` + strings.Join(commands, "|") + `)\b` +
		`(?: --(?:end|all|hanging|deny|replace|help)\b)*`)
})

// Connect adds flags, such as " -b HOST:PORT", to each gregor command in a sentence, so that it reaches the same
// cluster when it is pasted. The sentence may come from a broker, which cannot know how the user connects.
func Connect(text, flags string) string {
	if flags == "" || !strings.Contains(text, "gregor ") {
		return text
	}
	return suggestion().ReplaceAllStringFunc(text, func(match string) string {
		if !strings.HasPrefix(match, "gregor") || strings.HasSuffix(match, "--help") {
			return match
		}
		return match + flags
	})
}
