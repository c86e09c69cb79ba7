package protection

import "gregor/internal/config"

// Omitted names a protection that a running broker would lose because a request leaves out a dynamic setting, as
// AlterConfigs does with every key that it does not list. It returns "" if there is none.
//
// A request that only deletes is how Kafka's tools before 4.0 delete a key. It may do that, unless the protection has a
// name, such as client certificates, or is a secret, which a tool leaves out because it cannot read it.
func Omitted(running, next *config.Server, onlyDeletes bool) string {
	s := Of(running)
	for _, r := range readings(running) {
		if r.source.Dynamic {
			s.Values[r.name()] = r.value
		}
	}
	for _, g := range s.Gaps(next) {
		if !g.Meant && (!onlyDeletes || g.protection != "" || config.IsSecret(g.key.Name)) {
			return g.What()
		}
	}
	return ""
}
